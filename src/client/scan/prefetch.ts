/** Reads the next page of a scan while the caller consumes the current one. */
import type { Engine } from '../calls/engine.js';
import type { PageResult } from './page-plan.js';

/** A page that was requested longer ago than this is read again, so a slow caller does not get old values. */
const AGE_MAX_MS = 250;

export class Prefetch {
  readonly #startedAtMs: number;
  readonly #writeCountAtStart: number;
  readonly #page: Promise<PageResult | undefined>;

  constructor(
    private readonly engine: Engine,
    page: Promise<PageResult>,
  ) {
    this.#startedAtMs = engine.exactNow();
    this.#writeCountAtStart = engine.writesEnded;
    // A failure is not reported from here. If the caller reaches this page, it is read again and fails then.
    this.#page = page.catch(() => undefined);
  }

  /**
   * Returns the page, unless it is old or this client has completed a write since it was requested. The page might not
   * show that write, although a read that started now would.
   */
  take(): Promise<PageResult | undefined> {
    const isFresh = this.engine.exactNow() - this.#startedAtMs <= AGE_MAX_MS;
    return isFresh && this.engine.writesEnded === this.#writeCountAtStart ? this.#page : Promise.resolve(undefined);
  }
}
