/**
 * Maps numeric SCAN cursors to the keys after which scans resume. The map is bounded, and an unknown cursor causes an
 * error instead of silently restarting the scan.
 */
import type { Random } from '../../ports/random.js';

/** Maximum number of cursors. The oldest is evicted first. */
const CAPACITY = 20_000;
/** Cursors must be safe integers, because JavaScript clients parse them as numbers. */
const CURSOR_MAX = 2 ** 52;

export class ScanCursors {
  readonly #cursors = new Map<string, string>();

  constructor(private readonly random: Random) {}

  /** Returns a cursor that resumes after this key. Cursors are random to avoid collisions between endpoints. */
  keep(through: string): string {
    const oldest = this.#cursors.size >= CAPACITY ? this.#cursors.keys().next().value : undefined;
    if (oldest !== undefined) this.#cursors.delete(oldest);
    const cursor = String(1 + Math.floor(this.random.unit() * (CURSOR_MAX - 1)));
    this.#cursors.set(cursor, through);
    return cursor;
  }

  /** Returns the key after which the scan resumes, or undefined for an unknown cursor. Cursors are reusable. */
  find(cursor: string): string | undefined {
    return this.#cursors.get(cursor);
  }
}
