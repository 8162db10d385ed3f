/** A client may hold this multiple of the free capacity: one client gets 4/5 of the total, two get 4/9 each. */
const FREE_CAPACITY_MULTIPLE = 4;

/**
 * Whether a client that holds `held` may take more of a shared resource, of which `used` out of `max` is taken. This
 * always leaves capacity for a new client, without counting clients (dynamic thresholds, Choudhury and Hahne 1998).
 */
export function mayTakeMore(held: number, used: number, max: number): boolean {
  return held < FREE_CAPACITY_MULTIPLE * (max - used);
}
