/** Confirms that an increment is refused at an instant when all checks hold (docs/protocol.md rule T18). */
import { addToStoredValue, type Addition, type CounterFailure } from '../../core/register/counter.js';
import { sameVersion } from '../../core/register/version.js';
import * as refusals from '../../core/requests/refusals.js';
import type { ErrorReply, MutateReply, MutateRequest, ValueReply } from '../../core/requests/request.js';
import type { PendingRequest } from '../requests/pending-request.js';
import { TransactionCallBase, type TransactionDeps } from './attempts.js';
import type { LockItem } from './lock-round.js';
import type { SlotOperation } from './slots.js';
import { observedState, type FailedItemState } from './validation.js';

interface RefusedIncrement {
  /** The transaction's checks and the incremented key, in key order and without writes. */
  readonly items: readonly LockItem[];
  /** The element of `items` that has the incremented key. */
  readonly counter: LockItem;
  readonly increment: Addition;
  /** Why the increment was refused. */
  readonly reason: CounterFailure;
  readonly mayHaveCommitted: boolean;
  /** Called with the confirmed refusal, or with a check that has failed instead. */
  onFailure(key: string, found: FailedItemState): void;
  /** Called if the increment is no longer refused. */
  onOutdated(): void;
}

/** A read-only transaction. It answers the request itself only with an error. */
export class RefusalCheck extends TransactionCallBase {
  /** The latest read of the incremented key. */
  #counterRead: ValueReply | undefined;

  constructor(
    deps: TransactionDeps,
    pending: PendingRequest<MutateRequest>,
    slot: number,
    private readonly refused: RefusedIncrement,
  ) {
    super(deps, pending, slot, refused.items, true, refused.counter);
    this.mayHaveCommitted = refused.mayHaveCommitted;
  }

  start(): void {
    this.attempt();
  }

  /** Each attempt is a new operation, so that only its own commit can confirm its locks. */
  protected decision(): SlotOperation {
    return this.deps.slots.newDecision(this.slot);
  }

  protected override read(item: LockItem, waits: boolean, done: (reply: ValueReply | ErrorReply) => void): void {
    super.read(item, waits, (reply) => {
      if (item === this.refused.counter && reply.kind === 'value') this.#counterRead = reply;
      done(reply);
    });
  }

  /** A lock returns no value, so a locked counter has yet to be read. */
  protected override onLocked(
    items: readonly LockItem[],
    locks: readonly MutateReply[],
    proceed: (failure?: ErrorReply) => void,
  ): void {
    const { counter } = this.refused;
    const lock = locks[items.indexOf(counter)];
    if (lock === undefined) return proceed();
    this.read(counter, true, (reply) => {
      if (reply.kind === 'error') proceed(reply);
      else if (sameVersion(reply.version, lock.version)) proceed();
      else proceed(refusals.timeout('the incremented key did not stay unchanged while it was locked,'));
    });
  }

  protected onMismatch(item: number, found: refusals.ObservedKeyState): void {
    this.refused.onFailure(this.refused.items[item]!.key, found);
  }

  protected onDecided(reply: MutateReply | ErrorReply): void {
    if (reply.kind === 'mutated') this.onValidated();
    else this.attempt();
  }

  protected onValidated(): void {
    const { counter, increment, reason } = this.refused;
    const read = this.#counterRead!;
    // A key that passes its own check has the value that the lock found. The read omits that value.
    const result = counter.expect === null ? addToStoredValue(read, increment) : reason;
    if (typeof result !== 'string') return this.refused.onOutdated();
    this.refused.onFailure(counter.key, { ...observedState(read), counter: result });
  }
}
