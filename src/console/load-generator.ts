/** Generates the demo load, with one client pinned to each node. */
import { LEVELS, type Level } from '../core/level.js';
import type { Timer } from '../ports/clock.js';
import type { LoadSettings } from './api.js';
import { failureOf } from './event-format.js';
import { StaleReadTracker } from './stale-read-tracker.js';
import type { LevelStats } from './level-stats.js';
import type { PinnedClient, ConsoleClock } from './ports.js';
import type { EventFeed } from './event-feed.js';

export const RATE_MAX = 2_000;
/** Prefix of every key that the console writes. All these keys have a TTL. */
export const KEY_PREFIX = 'console/';
export const KEY_TTL_MS = 600_000;
/** Each level has its own keys, so that a read can miss only writes at its own level. */
const KEYS_PER_LEVEL = 8;
const TICK_MS = 20;
/** Maximum number of requests in flight. Requests beyond the limit are skipped. */
const IN_FLIGHT_MAX = 256;
/** If the timer fires late, send at most this many milliseconds' worth of overdue requests, to avoid a burst. */
const CATCH_UP_MS = 100;

const LOAD_DEFAULT: LoadSettings = { running: true, ratePerSecond: 60, readShare: 0.6, level: 'EACH' };

interface LoadDeps {
  readonly callers: readonly PinnedClient[];
  /** Returns the id of the node that the cluster has set aside as slow, if any. */
  readonly slowNode: () => string | undefined;
  readonly stats: LevelStats;
  readonly eventFeed: EventFeed;
  readonly clock: ConsoleClock;
  /** Returns a uniform random number in [0, 1). */
  readonly random: () => number;
}

export class LoadGenerator {
  settings = LOAD_DEFAULT;
  readonly #tracker = new StaleReadTracker();
  /** Random run id, used to ignore the sequence numbers in values left by an earlier run. */
  readonly #runId: string;
  #timer: Timer | undefined;
  #requestsDue = 0;
  #lastTickAtMs = 0;
  #requestsSent = 0;
  #inFlight = 0;

  constructor(private readonly deps: LoadDeps) {
    this.#runId = Math.floor(deps.random() * 2 ** 32).toString(36);
  }

  /** Sends requests whenever `settings.running` is true, until {@link stop} is called. */
  start(): void {
    if (this.#timer !== undefined) return;
    this.#lastTickAtMs = this.deps.clock.monotonicMs();
    this.#requestsDue = 0;
    this.#timer = this.deps.clock.every(TICK_MS, () => this.#tick());
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #tick(): void {
    const nowMs = this.deps.clock.monotonicMs();
    const elapsedMs = Math.min(nowMs - this.#lastTickAtMs, CATCH_UP_MS);
    this.#lastTickAtMs = nowMs;
    if (!this.settings.running) return;
    this.#requestsDue += (elapsedMs / 1_000) * this.settings.ratePerSecond;
    for (; this.#requestsDue >= 1; this.#requestsDue -= 1) if (this.#inFlight < IN_FLIGHT_MAX) this.#sendRequest();
  }

  /** Sends one request, cycling through levels and clients so that every node receives every level. */
  #sendRequest(): void {
    const { random } = this.deps;
    const { level: wanted, readShare } = this.settings;
    const level = wanted === 'EACH' ? LEVELS[this.#requestsSent % LEVELS.length]! : wanted;
    const callers = this.#callersAt(level);
    const caller = callers[Math.floor(this.#requestsSent / LEVELS.length) % callers.length]!;
    this.#requestsSent += 1;
    const key = `${KEY_PREFIX}load/${level}/${Math.floor(random() * KEYS_PER_LEVEL)}`;
    const number = random() < readShare ? undefined : this.#tracker.beginWrite(key);
    this.#inFlight += 1;
    const call = number === undefined ? this.#read(caller, key, level) : this.#write(caller, key, level, number);
    void call.finally(() => (this.#inFlight -= 1));
  }

  /**
   * Like the SDK, avoids a slow node, through which QUORUM would be as slow as ALL. Requests at ONE still go to it, to
   * show how stale its reads are.
   */
  #callersAt(level: Level): readonly PinnedClient[] {
    const { callers, slowNode } = this.deps;
    const avoided = level === 'ONE' ? undefined : slowNode();
    return callers.filter(({ node }) => node !== avoided);
  }

  async #read(caller: PinnedClient, key: string, level: Level): Promise<void> {
    const { clock, stats, eventFeed } = this.deps;
    const newest = this.#tracker.newest(key);
    const beganMs = clock.monotonicMs();
    try {
      const { value, receipt } = await caller.get(key, { level });
      const lag = this.#tracker.lagOf(key, this.#parseSequenceNumber(value), newest, beganMs);
      stats.answered(caller.node, level, receipt, clock.monotonicMs() - beganMs, lag);
      eventFeed.answered(caller.node, receipt, lag);
    } catch (error) {
      this.#recordFailure(caller, 'get', level, error);
    }
  }

  async #write(caller: PinnedClient, key: string, level: Level, number: number): Promise<void> {
    const { clock, stats, eventFeed } = this.deps;
    const beganMs = clock.monotonicMs();
    let isAcknowledged = false;
    try {
      const { receipt } = await caller.put(key, `${this.#runId} #${number}`, { level, ttlMs: KEY_TTL_MS });
      isAcknowledged = !receipt.superseded;
      stats.answered(caller.node, level, receipt, clock.monotonicMs() - beganMs);
      eventFeed.answered(caller.node, receipt);
    } catch (error) {
      this.#recordFailure(caller, 'put', level, error);
    } finally {
      this.#tracker.endWrite(key, number, isAcknowledged, clock.monotonicMs());
    }
  }

  #recordFailure(caller: PinnedClient, operation: 'get' | 'put', level: Level, error: unknown): void {
    const failure = failureOf(error);
    this.deps.stats.failed(caller.node, level, failure.code);
    this.deps.eventFeed.failed(caller.node, operation, level, failure);
  }

  #parseSequenceNumber(value: unknown): number {
    const [run, number] = typeof value === 'string' ? value.split(' #') : [];
    return run === this.#runId ? Number(number) : 0;
  }
}
