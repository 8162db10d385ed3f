/** Closed-loop load generator: keeps a fixed number of operations in flight. */
import { isError } from '../../src/core/errors.js';
import { Histogram } from './histogram.js';

/** The operation that the load generator repeats. */
export interface Operations {
  start(): Promise<unknown>;
  /** Returns whether a successful operation returned the expected result. */
  isRight(result: unknown): boolean;
}

/** Error code for a result that does not match the stored data. */
export const WRONG_ANSWER = 'WRONG_ANSWER';
/** Delay after a failure, so that immediate failures do not starve the event loop. */
const PAUSE_AFTER_FAILURE_MS = 1;

/** Latencies and errors recorded during one interval. */
export interface Tally {
  readonly latency: Histogram;
  readonly errors: Map<string, number>;
}

export class ClosedLoop {
  readonly #operations: Operations;
  /** Resolves once the last operation has finished. */
  readonly drained: Promise<void>;
  #settle: () => void = () => undefined;
  #lanes = 0;
  #operationsLeft: number;
  #tally: Tally = emptyTally();

  constructor(operations: Operations, concurrency: number, count = Infinity) {
    this.#operationsLeft = count;
    this.#operations = operations;
    this.drained = new Promise((resolve) => (this.#settle = resolve));
    this.#lanes = concurrency;
    for (let i = 0; i < concurrency; i += 1) new Caller(this).start(performance.now());
  }

  /** Whether any operation has succeeded or failed since the last `takeTally`. */
  get hasCounted(): boolean {
    return this.#tally.latency.count + this.#tally.errors.size > 0;
  }

  /** Returns the latencies and error counts recorded since the previous call, and resets them. */
  takeTally(): Tally {
    const tally = this.#tally;
    this.#tally = emptyTally();
    return tally;
  }

  /** Stops starting operations and resolves once those in flight have finished. */
  stop(): Promise<void> {
    this.#operationsLeft = 0;
    return this.drained;
  }

  startOperation(): Promise<unknown> | undefined {
    if (this.#operationsLeft-- > 0) return this.#operations.start();
    this.#lanes -= 1;
    if (this.#lanes === 0) this.#settle();
    return undefined;
  }

  succeeded(result: unknown, durationMs: number): void {
    if (this.#operations.isRight(result)) this.#tally.latency.record(durationMs);
    else this.#count(WRONG_ANSWER);
  }

  failed(error: unknown): void {
    this.#count(codeOf(error));
  }

  #count(code: string): void {
    this.#tally.errors.set(code, (this.#tally.errors.get(code) ?? 0) + 1);
  }
}

/** Runs operations back to back, reusing its callbacks to avoid allocations. */
class Caller {
  readonly #loop: ClosedLoop;
  #startedMs = 0;

  constructor(loop: ClosedLoop) {
    this.#loop = loop;
  }

  start(nowMs: number): void {
    this.#startedMs = nowMs;
    void this.#loop.startOperation()?.then(this.#succeeded, this.#failed);
  }

  readonly #succeeded = (result: unknown): void => {
    const nowMs = performance.now();
    this.#loop.succeeded(result, nowMs - this.#startedMs);
    this.start(nowMs);
  };

  readonly #failed = (error: unknown): void => {
    this.#loop.failed(error);
    setTimeout(() => this.start(performance.now()), PAUSE_AFTER_FAILURE_MS);
  };
}

/** Returns the code of any client library's error, or its message if it has no code. */
export function codeOf(error: unknown): string {
  if (!isError(error)) return String(error);
  return 'code' in error && typeof error.code === 'string' ? error.code : error.message;
}

export function emptyTally(): Tally {
  return { latency: new Histogram(), errors: new Map() };
}
