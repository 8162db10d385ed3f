/**
 * Live linearizability check: one client per node continuously reads and writes a single key at QUORUM.
 *
 * The history is checked twice: against the guarantees that the receipts claimed, and as if every receipt had claimed
 * linearizability. The second check shows what a weaker policy sacrifices.
 *
 * Each history starts with an unused key, so its initial state is known. The clients switch keys periodically to bound
 * the history's size.
 */
import type { CanaryVerdict, CanaryView } from './api.js';
import { KEY_PREFIX, KEY_TTL_MS } from './load-generator.js';
import { failureOf } from './event-format.js';
import type { PinnedClient, CanaryEvent, ConsoleClock, HistoryChecker, HistoryVerdict } from './ports.js';

/** Mean pause between two operations of a client. */
const PAUSE_MS = 120;
/** How long the clients use one key before they start a new operation history on a fresh key. */
const KEY_ROTATION_MS = 60_000;
const EVENTS_MAX = 3_000;

interface CanaryDeps {
  readonly callers: readonly PinnedClient[];
  readonly judge: HistoryChecker;
  readonly clock: ConsoleClock;
  readonly random: () => number;
}

interface KeyHistory {
  readonly key: string;
  readonly beganMs: number;
  readonly events: CanaryEvent[];
}

interface CheckedHistory {
  readonly claims: HistoryVerdict;
  readonly plain: HistoryVerdict;
  readonly operations: number;
  readonly mayDiverge: number;
  readonly failed: number;
  readonly seconds: number;
}

export class Canary {
  #currentHistory: KeyHistory;
  #previousKeyResult: CheckedHistory | undefined;
  #currentKeyResult: CheckedHistory | undefined;
  #isOn = false;
  #startCount = 0;

  constructor(private readonly deps: CanaryDeps) {
    this.#currentHistory = this.#newHistory();
  }

  start(): void {
    if (this.#isOn) return;
    this.#isOn = true;
    this.#startCount += 1;
    // Start a new operation history on a fresh key, because nothing was recorded while this monitor was stopped.
    this.#currentHistory = this.#newHistory();
    this.#previousKeyResult = this.#currentKeyResult = undefined;
    for (const caller of this.deps.callers) void this.#runClientLoop(caller, this.#startCount);
  }

  stop(): void {
    this.#isOn = false;
  }

  /**
   * Checks the recorded operations for linearizability, which can take tens of milliseconds. Starts a new history on a
   * fresh key once the current one reaches its size or age limit.
   */
  judge(): void {
    const { events, beganMs } = this.#currentHistory;
    if (!this.#isOn || events.length === 0) return;
    this.#currentKeyResult = this.#checkHistory(this.#currentHistory);
    if (events.length < EVENTS_MAX && this.deps.clock.monotonicMs() - beganMs < KEY_ROTATION_MS) return;
    this.#previousKeyResult = this.#currentKeyResult;
    this.#currentKeyResult = undefined;
    this.#currentHistory = this.#newHistory();
  }

  view(): CanaryView {
    const parts = [this.#previousKeyResult, this.#currentKeyResult].filter((one) => one !== undefined);
    const sum = (read: (one: CheckedHistory) => number): number => parts.reduce((total, one) => total + read(one), 0);
    const vouched = sum((one) => one.claims.checked);
    return {
      claims: vouched === 0 ? 'idle' : worstVerdict(parts.map((one) => one.claims.verdict)),
      plain: worstVerdict(parts.map((one) => one.plain.verdict)),
      operations: sum((one) => one.operations),
      vouched,
      mayDiverge: sum((one) => one.mayDiverge),
      failed: sum((one) => one.failed),
      seconds: Math.round(sum((one) => one.seconds)),
      explanation: parts
        .map((one) => one.claims.explanation ?? one.plain.explanation)
        .find((text) => text !== undefined),
    };
  }

  #newHistory(): KeyHistory {
    const name = Math.floor(this.deps.random() * 2 ** 40).toString(36);
    return { key: `${KEY_PREFIX}canary/${name}`, beganMs: this.deps.clock.monotonicMs(), events: [] };
  }

  #checkHistory({ events, beganMs }: KeyHistory): CheckedHistory {
    const { judge, clock } = this.deps;
    const count = (type: CanaryEvent['type']): number => events.filter((event) => event.type === type).length;
    return {
      claims: judge(events),
      plain: judge(events.map(asIfLinearizable)),
      operations: count('invoke'),
      mayDiverge: events.filter(({ receipt }) => receipt?.guarantee === 'linearizable' && receipt.mayDiverge).length,
      failed: count('fail') + count('unknown'),
      seconds: (clock.monotonicMs() - beganMs) / 1_000,
    };
  }

  /**
   * Runs one client's loop of random reads and writes, recording each operation in the history of the key that it used.
   */
  async #runClientLoop(caller: PinnedClient, round: number): Promise<void> {
    const { clock, random } = this.deps;
    for (let number = 1; this.#isOn && this.#startCount === round; number += 1) {
      const { key, events } = this.#currentHistory;
      const kind = random() < 0.5 ? 'get' : 'put';
      const common = { process: `${caller.node}/${round}`, key, kind } as const;
      const value = `${caller.node}-${round}-${number}`;
      events.push({ type: 'invoke', time: clock.monotonicMs(), ...common, ...(kind === 'put' ? { value } : {}) });
      const end = await this.#perform(caller, key, kind, value);
      // Record the completion. If the clients have moved to a new key meanwhile, this event is ignored: the old key's
      // last linearizability check treated the operation as incomplete.
      events.push({ time: clock.monotonicMs(), ...common, ...end });
      await clock.sleep(PAUSE_MS * (0.5 + random()));
    }
  }

  async #perform(caller: PinnedClient, key: string, kind: 'get' | 'put', value: string): Promise<CompletionFields> {
    try {
      if (kind === 'put') {
        const { version, receipt } = await caller.put(key, value, { level: 'QUORUM', ttlMs: KEY_TTL_MS });
        return { type: 'ok', version, receipt };
      }
      const read = await caller.get(key, { level: 'QUORUM' });
      const shown = typeof read.value === 'string' ? read.value : null;
      return {
        type: 'ok',
        value: shown,
        receipt: read.receipt,
        ...(read.version === undefined ? {} : { version: read.version }),
      };
    } catch (error) {
      const { code, definite } = failureOf(error);
      return { type: kind === 'get' || definite ? 'fail' : 'unknown', code };
    }
  }
}

type CompletionFields = Pick<CanaryEvent, 'type' | 'value' | 'version' | 'receipt' | 'code'>;

function asIfLinearizable(event: CanaryEvent): CanaryEvent {
  const { receipt } = event;
  if (event.type !== 'ok' || receipt === undefined) return event;
  return { ...event, receipt: { ...receipt, guarantee: 'linearizable', degraded: false } };
}

function worstVerdict(verdicts: readonly CanaryVerdict[]): CanaryVerdict {
  return (['invalid', 'undecided', 'valid'] as const).find((verdict) => verdicts.includes(verdict)) ?? 'idle';
}
