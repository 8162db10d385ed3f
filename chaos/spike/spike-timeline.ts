/** Counts the calls of a spike by second. */
import type { CallEvent, SpikePlan } from '../measure/spike.js';

/** A call is offered in the second in which it was due, and has its outcome in the second in which it ended. */
export interface SpikeSecond {
  readonly phase: 'before' | 'spike' | 'after';
  offered: number;
  succeeded: number;
  /** Definite failures. */
  refused: number;
  unknown: number;
}

/** The codes of the puts that failed, but may have been applied. */
export const INDEFINITE_CODES: readonly string[] = ['OUTCOME_UNKNOWN', 'LEVEL_NOT_MET'];

/** A second is reported this long after its end, when the generator has started or skipped its last calls. */
const REPORT_DELAY_MS = 250;

export class SpikeTimeline {
  readonly #seconds: SpikeSecond[] = [];
  #reported = 0;

  /** @param report - receives all complete seconds, whenever there is one more. */
  constructor(
    private readonly times: Pick<SpikePlan, 'beforeMs' | 'spikeMs'>,
    private readonly report: (seconds: readonly SpikeSecond[]) => void,
  ) {}

  record(atMs: number, event: CallEvent, errorCode = ''): void {
    const index = Math.floor(atMs / 1_000);
    while (this.#seconds.length <= index) this.#addSecond();
    const failure = INDEFINITE_CODES.includes(errorCode) ? 'unknown' : 'refused';
    this.#seconds[index]![event === 'failed' ? failure : event] += 1;
    this.#reportUpTo(Math.floor((atMs - REPORT_DELAY_MS) / 1_000));
  }

  /** Reports the remaining seconds, and returns all. */
  finish(): readonly SpikeSecond[] {
    this.#reportUpTo(this.#seconds.length);
    return this.#seconds;
  }

  #addSecond(): void {
    const sinceSpikeMs = this.#seconds.length * 1_000 - this.times.beforeMs;
    const phase = sinceSpikeMs < 0 ? 'before' : sinceSpikeMs < this.times.spikeMs ? 'spike' : 'after';
    this.#seconds.push({ phase, offered: 0, succeeded: 0, refused: 0, unknown: 0 });
  }

  #reportUpTo(count: number): void {
    while (this.#reported < count) this.report(this.#seconds.slice(0, (this.#reported += 1)));
  }
}
