/** Chooses the slot of a new transaction (docs/protocol.md rule T17). */
import { idempotencyRecordKey } from '../idempotency/idempotency-record.js';
import { majority } from '../level.js';
import { isAddition } from '../register/counter.js';
import type { Transaction } from '../register/transaction.js';
import type { Ring } from '../placement/ring.js';
import { SLOT_COUNT, slotKey } from './slot.js';

/**
 * A slot that has the same primary replica as the key saves a network hop. Such slots are preferred only if there are
 * at least this many, so that commits do not concentrate on a few slots.
 */
const SAME_PRIMARY_SLOTS_MIN = 8;

/** Returns the slot for a new transaction. */
export type ChooseSlot = (transaction: Transaction, idempotencyKey: string | null) => number;

export class SlotChooser {
  #ring: Ring | undefined;
  #ringVersion = 0;
  #replicasOfSlots: readonly (readonly string[])[] = [];
  /** Caches the preferred slots for each list of replicas. The map key is the replica ids in ring order. */
  readonly #colocatedSlots = new Map<string, readonly number[]>();
  #roundRobinCounter: number | undefined;

  /** @param randomUnit - returns a number from 0 to 1, so that processes start at different slots */
  constructor(
    private readonly isReachable: (node: string) => boolean,
    private readonly randomUnit: () => number,
  ) {}

  /**
   * Returns the slot for a new transaction, preferring one that is stored on the same replicas as a written key. Such a
   * slot is available whenever that key is, even during an outage that has not been detected yet.
   */
  next(ring: Ring, { items }: Transaction, idempotencyKey: string | null): number {
    this.#syncWithRing(ring);
    const turn = (this.#roundRobinCounter =
      (this.#roundRobinCounter ?? Math.floor(this.randomUnit() * SLOT_COUNT)) + 1);
    const written = items.filter(({ write }) => write !== null);
    // A counter is the likeliest key to be contended, and a commit at its primary holds it one round trip less.
    const counters = written.filter(({ write }) => isAddition(write));
    const keys = [...counters, ...(written.length > 0 ? written : items)].map(({ key }) => key);
    if (idempotencyKey !== null) keys.push(idempotencyRecordKey(idempotencyKey));
    for (const key of keys) {
      const slots = this.#findColocatedSlots(ring.replicasOf(key));
      if (slots.length > 0) return slots[turn % slots.length]!;
    }
    for (let step = 0; step < SLOT_COUNT; step += 1) {
      const slot = (turn + step) % SLOT_COUNT;
      const replicas = this.#replicasOfSlots[slot]!;
      if (replicas.filter((id) => this.isReachable(id)).length >= majority(replicas.length)) return slot;
    }
    return turn % SLOT_COUNT;
  }

  #syncWithRing(ring: Ring): void {
    if (ring === this.#ring && ring.version === this.#ringVersion) return;
    this.#ring = ring;
    this.#ringVersion = ring.version;
    this.#replicasOfSlots = Array.from({ length: SLOT_COUNT }, (_, slot) => ring.replicasOf(slotKey(slot)));
    this.#colocatedSlots.clear();
  }

  #findColocatedSlots(wanted: readonly string[]): readonly number[] {
    const name = wanted.join();
    const known = this.#colocatedSlots.get(name);
    if (known !== undefined) return known;
    const all = this.#replicasOfSlots;
    const sameReplicas = [...all.keys()].filter((slot) => wanted.every((id) => all[slot]!.includes(id)));
    const samePrimary = sameReplicas.filter((slot) => all[slot]![0] === wanted[0]);
    const slots = samePrimary.length >= SAME_PRIMARY_SLOTS_MIN ? samePrimary : sameReplicas;
    this.#colocatedSlots.set(name, slots);
    return slots;
  }
}
