/**
 * Maps numeric SCAN cursors to the keys after which scans resume. The map is bounded, and an unknown cursor causes an
 * error instead of silently restarting the scan.
 */
import type { Random } from '../../ports/random.js';

/** Maximum number of cursors. The oldest is evicted first. */
const PLACES_MAX = 20_000;
/** Cursors must be safe integers, because JavaScript clients parse them as numbers. */
const CURSOR_MAX = 2 ** 52;

export class ScanPlaces {
  readonly #places = new Map<string, string>();

  constructor(private readonly random: Random) {}

  /** Returns a cursor that resumes after this key. Cursors are random to avoid collisions between endpoints. */
  keep(through: string): string {
    const oldest = this.#places.size >= PLACES_MAX ? this.#places.keys().next().value : undefined;
    if (oldest !== undefined) this.#places.delete(oldest);
    const cursor = String(1 + Math.floor(this.random.unit() * (CURSOR_MAX - 1)));
    this.#places.set(cursor, through);
    return cursor;
  }

  /** Returns the key after which the scan resumes, or undefined for an unknown cursor. Cursors are reusable. */
  find(cursor: string): string | undefined {
    return this.#places.get(cursor);
  }
}
