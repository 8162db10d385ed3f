/**
 * Maps numeric SCAN cursors to the keys after which scans resume. The map is bounded, and an unknown cursor causes an
 * error instead of silently restarting the scan.
 */
import type { Random } from '../../ports/random.js';

/** Maximum number of cursors. The oldest is evicted first. */
const CAPACITY = 20_000;
/** Cursors must be safe integers, because JavaScript clients parse them as numbers. */
const CURSOR_MAX = 2 ** 52;

interface ScanPosition {
  /** The key after which the scan resumes. */
  readonly after: string;
  /** How many keys the last call examined for each match; Infinity if none matched. */
  readonly keysPerMatch: number;
}

export class ScanCursors {
  readonly #cursors = new Map<string, ScanPosition>();

  constructor(private readonly random: Random) {}

  /** Returns a cursor that resumes at this position. Cursors are random to avoid collisions between endpoints. */
  keep(position: ScanPosition): string {
    const oldest = this.#cursors.size >= CAPACITY ? this.#cursors.keys().next().value : undefined;
    if (oldest !== undefined) this.#cursors.delete(oldest);
    const cursor = String(1 + Math.floor(this.random.unit() * (CURSOR_MAX - 1)));
    this.#cursors.set(cursor, position);
    return cursor;
  }

  /** Returns undefined for an unknown cursor. Cursors are reusable. */
  find(cursor: string): ScanPosition | undefined {
    return this.#cursors.get(cursor);
  }
}
