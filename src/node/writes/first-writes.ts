/** Selects the writes to new keys that skip the prepare round (docs/protocol.md rule 27). */
import { CLOCK_BOUND_MS, PREPARE_SPREAD_AFTER_MS } from '../../core/defaults.js';
import { isIdempotencyRecordKey, isReserved } from '../../core/idempotency/idempotency-record.js';
import type { Micros } from '../../core/register/ballot.js';
import type { MutateRequest } from '../../core/requests/request.js';
import type { CoordinatorContext } from '../requests/coordinator-context.js';
import { FirstWriteBatch } from './first-write-batch.js';
import type { PendingRequest } from '../requests/pending-request.js';
import { RequestBatcher } from '../requests/request-batch.js';

/**
 * With fewer requests in flight there is little CPU time to save, and more of the slow path's failures are definite.
 */
const LOAD_MIN = 16;

export class FirstWrites {
  peerFloor: Micros = 0;
  readonly #batches = new RequestBatcher((_, bulk) => new FirstWriteBatch(this.context(), bulk));

  constructor(
    private readonly context: () => CoordinatorContext,
    private readonly load: { readonly requests: number },
    private readonly loadMin = LOAD_MIN,
  ) {}

  take(pending: PendingRequest<MutateRequest>): boolean {
    return this.#isWorthwhile(pending) && this.#isEligible(pending) && this.#batches.take(pending);
  }

  #isWorthwhile({ key, replicas }: PendingRequest<MutateRequest>): boolean {
    const { self, links, prepareQuorums } = this.context();
    const isBusy = this.load.requests >= this.loadMin;
    if (isBusy && prepareQuorums.of(replicas) !== replicas) return true;
    if (!isIdempotencyRecordKey(key)) return false;
    // Busy peers answer late, and the slow path would make them busier.
    const acceptsBallot = (id: string): boolean => links.clocks.offsetMs(id) > -CLOCK_BOUND_MS;
    if (isBusy && !prepareQuorums.isAvoided(self.node) && replicas.every(acceptsBallot)) return true;
    // Updates with opIds run one at a time per key, so each round trip between zones lowers their rate.
    const isFar = (id: string): boolean => links.clocks.baseRoundTripMs(id) >= PREPARE_SPREAD_AFTER_MS;
    return replicas.every((id) => id === self.node || isFar(id));
  }

  #isEligible({ key, replicas, level, unreachable, request }: PendingRequest<MutateRequest>): boolean {
    const { self, links, ring } = this.context();
    if (replicas.length !== 3 || unreachable !== 0 || level === 'ALL' || request.operation.form === 'lww') return false;
    const shouldOwn = isReserved(key) ? isIdempotencyRecordKey(key) : replicas[0] === self.node;
    if (!shouldOwn || !ring.isAt(key, replicas)) return false;
    return replicas.every((id) => id === self.node || links.supports(id, 'firstWrites'));
  }
}
