/** The entry point of `client.update`: validates a call and adds it to the queue of its key. */
import { checkOptions } from '../../core/options/option-names.js';
import { Aborts } from '../calls/aborts.js';
import { UPDATE_OPTION_NAMES, type UpdateOptions } from '../calls/options.js';
import { checkKey, checkTimeout, refuse, signalOf, type Settings } from '../calls/settings.js';
import { checkIdempotencyKey, checkTtl, majorityLevel } from '../calls/writes.js';
import { Contention } from './contention.js';
import { IdempotentUpdate } from './idempotent-update.js';
import type { UpdateContext } from './key-requests.js';
import { PendingUpdate, type UpdatePlan } from './pending-update.js';
import type { Change, UpdateResult } from './types.js';
import { aborted, queueFull } from './update-errors.js';
import { UpdateQueue } from './update-queue.js';
import { checkAttempts } from './retry-limits.js';

export class Updater {
  readonly #queues = new Map<string, UpdateQueue>();
  readonly #aborts = new Aborts<PendingUpdate>((update, reason) => update.interrupt(aborted(update.plan.key, reason)));
  private readonly context: UpdateContext;
  #pendingCount = 0;

  constructor(
    private readonly settings: Pick<Settings, 'timeoutMs' | 'maxInFlight' | 'maxWaiting'>,
    context: Omit<UpdateContext, 'contention'>,
  ) {
    this.context = { ...context, contention: new Contention(context.random) };
  }

  /** Queues an update. Throws synchronously if it is invalid or aborted, or if the client is overloaded. */
  run<T>(key: string, change: Change<T>, options: UpdateOptions): Promise<UpdateResult<T>> {
    const plan = this.#buildPlan(key, change as Change<unknown>, options);
    const signal = signalOf(options);
    if (signal?.aborted === true) throw aborted(key, signal.reason);
    if (this.#pendingCount >= this.settings.maxInFlight + this.settings.maxWaiting)
      throw queueFull(key, this.#pendingCount);
    const queue = this.#queues.get(key) ?? new UpdateQueue(this.context, key);
    const update = new PendingUpdate(this.context, plan, (settled) => {
      this.#pendingCount -= 1;
      this.#aborts.unwatch(settled);
      queue.remove(settled);
      if (queue.isEmpty) this.#queues.delete(key);
    });
    this.#pendingCount += 1;
    if (signal !== undefined) this.#aborts.watch(update, signal);
    this.#queues.set(key, queue);
    queue.add(update);
    return update.result as Promise<UpdateResult<T>>;
  }

  #buildPlan(key: string, change: Change<unknown>, options: UpdateOptions): UpdatePlan {
    checkUpdateCallback(change);
    checkOptions('update', options, UPDATE_OPTION_NAMES);
    checkKey(key);
    const { opId, ttlMs, attempts, timeoutMs = this.settings.timeoutMs } = options;
    return {
      key,
      change,
      level: majorityLevel(options.level, this.context.dispatch.level(options)),
      timeoutMs: checkTimeout('timeoutMs', timeoutMs),
      attemptsMax: checkAttempts(attempts),
      ttlMs: ttlMs === undefined ? undefined : checkTtl(ttlMs),
      idempotent: opId === undefined ? undefined : new IdempotentUpdate(this.context, key, checkIdempotencyKey(opId)),
    };
  }
}

export function checkUpdateCallback(change: unknown): void {
  if (typeof change !== 'function') refuse('update takes a function that computes the new value from the current one');
}
