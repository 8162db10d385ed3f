/** Advisory reservations, with which clients take turns at updating a contended key (docs/sdk/writes.md). */

/** How long a reservation lasts, from the start of its holder's read. */
export const RESERVATION_MS = 1_500;

/**
 * - `acquire`: the read waits for the clients that asked earlier, and then reserves the key.
 * - `release`: the reservation ends when this read arrives or this write succeeds.
 * - `observe`: if the write with the same `client` succeeds, this read gets that write's reply as soon as it commits.
 */
export type ReservationAction = 'acquire' | 'release' | 'observe';

export interface Reservation {
  /** A random ID that the client chose. An observed write has an ID of its own. */
  readonly client: string;
  readonly action: ReservationAction;
}
