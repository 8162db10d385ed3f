/** Chooses the slot of a new transaction (docs/protocol.md rule T17). */
import { idempotencyRecordKey } from '../idempotency/idempotency-record.js';
import { majority } from '../level.js';
import type { Transaction } from '../register/transaction.js';
import type { Ring } from '../placement/ring.js';
import { SLOT_COUNT, slotKey } from './slot.js';

/** Slots with the key's primary save a hop, but fewer than this would concentrate the commits on too few keys. */
const NEAR_SLOTS_MIN = 8;

/** Returns the slot for a new transaction. */
export type ChooseSlot = (transaction: Transaction, idempotencyKey: string | null) => number;

export class SlotChoice {
  #ring: Ring | undefined;
  #ringVersion = 0;
  #replicasOfSlots: readonly (readonly string[])[] = [];
  /** By a key's replicas, in ring order. */
  readonly #nearSlots = new Map<string, readonly number[]>();
  #turn: number | undefined;

  /** @param randomUnit - returns a number from 0 to 1, so that processes start at different slots */
  constructor(
    private readonly isReachable: (node: string) => boolean,
    private readonly randomUnit: () => number,
  ) {}

  /**
   * Prefers a slot with the replicas of a written key. Such a slot has a majority whenever that key has one, even
   * before anyone has noticed an outage.
   */
  next(ring: Ring, { items }: Transaction, idempotencyKey: string | null): number {
    this.#follow(ring);
    const turn = (this.#turn = (this.#turn ?? Math.floor(this.randomUnit() * SLOT_COUNT)) + 1);
    const written = items.filter(({ write }) => write !== null);
    const keys = (written.length > 0 ? written : items).map(({ key }) => key);
    if (idempotencyKey !== null) keys.push(idempotencyRecordKey(idempotencyKey));
    for (const key of keys) {
      const slots = this.#near(ring.replicasOf(key));
      if (slots.length > 0) return slots[turn % slots.length]!;
    }
    for (let step = 0; step < SLOT_COUNT; step += 1) {
      const slot = (turn + step) % SLOT_COUNT;
      const replicas = this.#replicasOfSlots[slot]!;
      if (replicas.filter((id) => this.isReachable(id)).length >= majority(replicas.length)) return slot;
    }
    return turn % SLOT_COUNT;
  }

  #follow(ring: Ring): void {
    if (ring === this.#ring && ring.version === this.#ringVersion) return;
    this.#ring = ring;
    this.#ringVersion = ring.version;
    this.#replicasOfSlots = Array.from({ length: SLOT_COUNT }, (_, slot) => ring.replicasOf(slotKey(slot)));
    this.#nearSlots.clear();
  }

  #near(wanted: readonly string[]): readonly number[] {
    const name = wanted.join();
    const known = this.#nearSlots.get(name);
    if (known !== undefined) return known;
    const all = this.#replicasOfSlots;
    const sameReplicas = [...all.keys()].filter((slot) => wanted.every((id) => all[slot]!.includes(id)));
    const samePrimary = sameReplicas.filter((slot) => all[slot]![0] === wanted[0]);
    const slots = samePrimary.length >= NEAR_SLOTS_MIN ? samePrimary : sameReplicas;
    this.#nearSlots.set(name, slots);
    return slots;
  }
}
