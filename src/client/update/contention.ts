/** Remembers the keys that other clients are also updating. An update of such a key reserves it before reading it. */
import type { Reservation, ReservationAction } from '../../core/requests/reservation.js';
import type { Random } from '../../ports/random.js';

/** The maximum number of contended keys to track. Evicting a key causes at most one extra write conflict. */
const KEYS_MAX = 1_000;

export class Contention {
  /** The least recently reported key comes first. */
  readonly #keys = new Set<string>();
  #reservationClientId: string | undefined;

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
    this.#reservationClientId ??= this.random.hex64();
    return { client: this.#reservationClientId, action };
  }
}
