/** Remembers the keys that other clients are also updating. An update of such a key reserves it before reading it. */
import type { Reservation, ReservationAction } from '../../core/requests/reservation.js';
import type { Random } from '../../ports/random.js';

/** Forgetting a key costs at most one conflict. */
const KEYS_MAX = 1_000;

export class Contention {
  /** The least recently reported key comes first. */
  readonly #keys = new Set<string>();
  #client: string | undefined;

  constructor(private readonly random: Random) {}

  has(key: string): boolean {
    return this.#keys.has(key);
  }

  report(key: string, isContended: boolean): void {
    this.#keys.delete(key);
    if (isContended) this.#keys.add(key);
    if (this.#keys.size > KEYS_MAX) this.#keys.delete(this.#keys.values().next().value!);
  }

  reservation(action: ReservationAction): Reservation {
    this.#client ??= this.random.hex64();
    return { client: this.#client, action };
  }
}
