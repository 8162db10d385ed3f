/** Finds a failed check or a refused increment while an attempt waits for a lock (docs/protocol.md rule T19). */
import { addToStoredValue, isAddition } from '../../core/register/counter.js';
import type { ValueReply } from '../../core/requests/request.js';
import type { Clock, Timer } from '../../ports/clock.js';
import type { InternalCalls } from './internal-calls.js';
import type { LockItem } from './lock-round.js';
import { isConsistent, meetsExpectation, observedState, type FailedItemState } from './validation.js';

/** Limits a waiting transaction to ten reads per second, however many keys it has. */
const READ_INTERVAL_MS = 100;

interface WatchPlan {
  readonly items: readonly LockItem[];
  /** The keys on which a read may wait for a pending write, because the attempt would wait for them anyway. */
  readonly contended: readonly string[];
  readonly deadlineMs: number;
  /** Whether the item's lock was sent, in which case its replica evaluates it. */
  isLockSent(item: LockItem): boolean;
  onFailure(item: LockItem, found: FailedItemState): void;
}

/** Reads the keys that can fail the transaction, one at a time and in turn, until one does or `stop` is called. */
export class RefusalWatch {
  #queue: readonly LockItem[];
  #timer: Timer | undefined;
  #isStopped = false;

  constructor(
    private readonly clock: Clock,
    private readonly calls: InternalCalls,
    private readonly plan: WatchPlan,
  ) {
    this.#queue = [...plan.items.filter(hasBounds), ...plan.items.filter(({ expect }) => expect !== null)];
  }

  start(): void {
    if (this.#queue.length > 0) this.#timer = this.clock.setTimer(READ_INTERVAL_MS, () => this.#readNext());
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  #readNext(): void {
    const { plan } = this;
    const [item, ...others] = this.#queue.filter((one) => !plan.isLockSent(one));
    if (item === undefined) return;
    this.#queue = [...others, item];
    this.calls.validate(item, plan.contended.includes(item.key), plan.deadlineMs, (reply) => {
      if (this.#isStopped) return;
      const found = reply.kind === 'value' && isConsistent(reply) ? failureOf(item, reply) : undefined;
      if (found === undefined) this.start();
      else plan.onFailure(item, found);
    });
  }
}

/** A checked counter is left to its check, because a read omits the value of the expected version. */
function hasBounds({ expect, write }: LockItem): boolean {
  if (expect !== null || !isAddition(write)) return false;
  return write.min > Number.MIN_SAFE_INTEGER || write.max < Number.MAX_SAFE_INTEGER;
}

function failureOf(item: LockItem, read: ValueReply): FailedItemState | undefined {
  if (!meetsExpectation(item, read)) return observedState(read);
  const result = item.expect === null && isAddition(item.write) ? addToStoredValue(read, item.write) : undefined;
  return typeof result === 'string' ? { ...observedState(read), counter: result } : undefined;
}
