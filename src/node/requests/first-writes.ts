/** Selects the writes to new keys that skip the prepare round (docs/protocol.md rule 27). */
import { isIdempotencyRecordKey, isReserved } from '../../core/idempotency-record.js';
import type { Micros } from '../../core/register/ballot.js';
import type { MutateRequest } from '../../core/request.js';
import type { CoordinatorContext } from './coordinator-context.js';
import { FirstWriteBatch } from './first-write-batch.js';
import type { PendingRequest } from './pending-request.js';
import { RequestBatcher } from './request-batch.js';

/** With fewer requests in flight there is little CPU time to save, and more of the slow path's failures are definite. */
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
    return this.load.requests >= this.loadMin && this.#isEligible(pending) && this.#batches.take(pending);
  }

  #isEligible({ key, homes, level, unreachable, request }: PendingRequest<MutateRequest>): boolean {
    const { self, links, ring, prepareQuorums } = this.context();
    if (homes.length !== 3 || unreachable !== 0 || level === 'ALL' || request.operation.form === 'latency')
      return false;
    const shouldOwn = isReserved(key) ? isIdempotencyRecordKey(key) : homes[0] === self.node;
    if (!shouldOwn || prepareQuorums.of(homes) === homes || !ring.isAt(key, homes)) return false;
    return homes.every((id) => id === self.node || links.supports(id, 'firstWrites'));
  }
}
