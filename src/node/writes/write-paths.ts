/**
 * Chooses the path of every write that this node coordinates. The rules are those of docs/protocol.md.
 *
 * | Path  | For                           | Round trips | Rule | Class                 |
 * | ----- | ----------------------------- | ----------- | ---- | --------------------- |
 * | LWW   | a write without consensus     | 1           | 11   | `LwwBatch`, `LwwCall` |
 * | owner | a key that this node owns     | 1           | 6    | `OwnerWriteBatch`     |
 * | claim | a new key, or an idle one     | 1           | 27   | `ClaimBatch`          |
 * | slow  | every other consensus write   | 2           | 7    | `MutationCall`        |
 *
 * A consensus write that cannot start on arrival joins its key's queue. Its path is chosen at the head of the queue,
 * because only then is the key's record loaded and no earlier round can change it. A write that fails on a fast path
 * falls back to the slow path, under the same operation ID.
 */
import type { MutateRequest } from '../../core/requests/request.js';
import type { ConsensusPath, QueuedWrite } from '../requests/coordinator-context.js';
import type { WriteContext } from './context.js';
import { ClaimBatch } from './claim-batch.js';
import type { PendingRequest } from '../requests/pending-request.js';
import { RequestBatcher } from '../requests/request-batch.js';
import { countBits, majority, requiredReplicas } from '../../core/level.js';
import type { ReceiptShapeCache } from '../../core/receipt.js';
import { isLockOrRelease, type ReplicationForm } from '../../core/register/operation.js';
import { LwwBatch } from './lww-batch.js';
import { LwwCall, type HintSender } from './lww-call.js';
import { MutationCall } from './mutation-call.js';
import { OwnerWriteBatch } from './owner-write-batch.js';

type PendingWrite = PendingRequest<MutateRequest>;
type PolicyTraits = Pick<ReceiptShapeCache, 'hasLwwWrites' | 'mayDegrade'>;
type ArrivalPath = 'owner' | 'queue' | 'lww-batch' | 'lww-alone' | 'refused';

/** Returns the path that a new write tries first. `isKeyBusy` means that the key's queue is not empty. */
export function pathOnArrival(pending: PendingWrite, policy: PolicyTraits, isKeyBusy: boolean): ArrivalPath {
  const form = formOf(pending, policy.hasLwwWrites);
  const hasMajority = reachableReplicas(pending) >= majority(pending.replicas.length);
  const hasEnoughReplicas = hasMajority && !isDegraded(pending);
  if (hasEnoughReplicas && !isKeyBusy) return form === 'lww' ? 'lww-batch' : 'owner';
  if (!hasEnoughReplicas && !policy.mayDegrade) return 'refused';
  if (hasMajority && form !== 'lww') return 'queue';
  return form === 'consensus' ? 'refused' : 'lww-alone';
}

/** Whether a write at the head of its key's queue may try the paths that take one round trip. */
export function maySkipPrepare(write: QueuedWrite, hasLww: boolean): boolean {
  const { form, mutation } = write.pending.request.operation;
  if (write.degraded || write.mayHaveApplied || (form === 'lww' && hasLww)) return false;
  // A lock or release that failed on the owner path must take the slow path. It leaves no entry in the key's
  // deduplication window, so the owner path would accept it again endlessly (rule 6d).
  return write.ownerOutcome === undefined || !isLockOrRelease(mutation);
}

interface WritePathsDeps {
  readonly context: () => WriteContext;
  readonly hintSender: () => HintSender;
  readonly makesClaims: boolean;
}

/** Starts writes on their paths. A batch declines a write, without applying it, if the key's record rules it out. */
export class WritePaths {
  readonly #lwwWrites = new RequestBatcher(
    (_, bulk) => new LwwBatch(this.deps.context(), bulk, this.deps.hintSender()),
  );
  readonly #ownerWrites = new RequestBatcher((_, bulk) => new OwnerWriteBatch(this.deps.context(), bulk));
  readonly #claims = new RequestBatcher((_, bulk) => new ClaimBatch(this.deps.context(), bulk));

  constructor(private readonly deps: WritePathsDeps) {}

  start(pending: PendingWrite): boolean {
    const { shapes, queue } = this.deps.context();
    switch (pathOnArrival(pending, shapes, queue.isBusy(pending.key))) {
      case 'owner':
        if (!this.#ownerWrites.take(pending)) this.#enqueue(pending);
        return true;
      case 'queue':
        this.#enqueue(pending);
        return true;
      case 'lww-batch':
        if (!this.#lwwWrites.take(pending)) this.#startLwwAlone(pending);
        return true;
      case 'lww-alone':
        this.#startLwwAlone(pending);
        return true;
      case 'refused':
        return false;
    }
  }

  startQueued(write: QueuedWrite, isOnlyWrite: boolean): ConsensusPath {
    if (!maySkipPrepare(write, this.deps.context().shapes.hasLwwWrites)) return 'slow';
    if (this.#ownerWrites.take(write.pending)) return 'owner';
    return isOnlyWrite && this.deps.makesClaims && this.#claims.take(write.pending) ? 'claim' : 'slow';
  }

  #enqueue(pending: PendingWrite): void {
    new MutationCall(this.deps.context(), { pending, degraded: isDegraded(pending), mayHaveApplied: false }).start();
  }

  #startLwwAlone(pending: PendingWrite): void {
    const degraded = isDegraded(pending);
    const required = degraded ? reachableReplicas(pending) : requiredReplicas(pending.level, pending.replicas.length);
    const plan = { required, degraded, mayHaveApplied: false };
    new LwwCall(this.deps.context(), pending, plan, this.deps.hintSender()).start();
  }
}

/** A write at ONE runs by consensus under PC/EC. So does one that this node has yet to finish, under any policy. */
function formOf({ request: { operation }, source }: PendingWrite, hasLww: boolean): ReplicationForm {
  return operation.form === 'lww' && (!hasLww || source.origin === 'self') ? 'consensus' : operation.form;
}

function reachableReplicas({ replicas, unreachable }: PendingWrite): number {
  return replicas.length - countBits(unreachable);
}

/** Whether fewer replicas are reachable than the write's level requires. */
function isDegraded(pending: PendingWrite): boolean {
  return reachableReplicas(pending) < requiredReplicas(pending.level, pending.replicas.length);
}
