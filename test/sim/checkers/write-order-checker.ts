/**
 * Checks that an acknowledged write outranks every last-writer-wins write that is older by more than the allowed lag
 * (docs/protocol.md invariant 13). The ballot of such a write is its timestamp, so a run need not contain one.
 */
import type { PolicyState } from '../../../src/core/policy.js';
import type { Micros } from '../../../src/core/register/ballot.js';
import type { PrepareMessage } from '../../../src/core/register/peer-message.js';
import type { Reply, Request } from '../../../src/core/requests/request.js';
import type { Durable } from '../cluster/durable.js';
import { formatBallot } from './transcript.js';
import { Violation } from './violation.js';

/** L in docs/protocol.md. Not imported, so that the check fails if the code allows more. */
const LAG_MAX_MS = 500;
/** D, for the same reason. */
const CLOCK_BOUND_MS = 500;

export class WriteOrderChecker {
  #hasPolicyChanged = false;
  /** The keys and times of the ballots whose coordinator had a floor in the future, which the invariant excepts. */
  readonly #afterFutureFloor = new Set<string>();

  /** Takes the disk and the time of the coordinator that sends the prepare. */
  prepared({ key, ballot }: PrepareMessage, disk: Durable, now: Micros): void {
    const { state = null, maxOpTime = 0 } = disk.synced(key) ?? {};
    const floor = state === null ? Math.max(maxOpTime, disk.floor.time) : state.blind ? maxOpTime : state.windowFloor;
    if (floor > now + CLOCK_BOUND_MS * 1_000) this.#afterFutureFloor.add(`${key} ${ballot.time}`);
  }

  policyStored({ epoch }: PolicyState): void {
    this.#hasPolicyChanged ||= epoch > 0;
  }

  answered(request: Request, reply: Reply): void {
    if (request.kind !== 'mutate' || reply.kind !== 'mutated') return;
    const { key, operation, idempotencyKey } = request;
    const { accepted, receipt } = reply;
    // After a policy change, the receipt does not show the policy under which the write was applied.
    if (receipt.policy === 'PC/EC' || this.#hasPolicyChanged) return;
    // A retry with an idempotency key has a newer operation id than the write that it replays.
    if (idempotencyKey !== null && receipt.replayed) return;
    const lagMs = (operation.id.time - accepted.time) / 1_000;
    if (lagMs <= LAG_MAX_MS) return;
    if (operation.form === 'consensus' && this.#afterFutureFloor.has(`${key} ${reply.version.time}`)) return;
    throw new Violation(
      'the last writer wins',
      `${key}: write ${formatBallot(operation.id)} has ballot ${formatBallot(accepted)}, ` +
        `so a write made ${Math.floor(lagMs)} ms earlier would replace it`,
    );
  }
}
