/** Turns the chosen records into those of a backup, which has no tombstones and no unfinished transactions. */
import { decodeSlot } from '../../core/transaction/slot-codec.js';
import { commitOf, EMPTY_SLOT, slotNumber, type Slot } from '../../core/transaction/slot.js';
import type { ReplicaRecord } from '../../core/register/register.js';
import { withoutRetained, type State } from '../../core/register/state.js';
import { sameVersion } from '../../core/register/version.js';
import type { ChosenRecord } from './replica-vote.js';

export class IntentResolver {
  readonly #slots = new Map<number, { readonly slot: Slot; readonly isInDoubt: boolean }>();

  /** @param isEmptySlotInDoubt - Is asked about a slot of which no folder has a trace. */
  constructor(private readonly isEmptySlotInDoubt: (slot: number) => boolean) {}

  /**
   * Remembers the commits in a transaction slot, or returns false if the key is not a slot. Slots sort before every user
   * key, so they are all known when such a key is resolved.
   */
  addSlot(key: string, { record, isInDoubt }: ChosenRecord): boolean {
    const number = slotNumber(key);
    if (number === undefined) return false;
    const value = record?.state?.value;
    this.#slots.set(number, { slot: (value && decodeSlot(value)) ?? EMPTY_SLOT, isInDoubt });
    return true;
  }

  /** Applies a pending write if its transaction committed, and otherwise drops it (docs/protocol.md rule T6). */
  resolve(key: string, choice: ChosenRecord): ChosenRecord {
    const { record } = choice;
    if (record?.state == null) return { ...choice, record: undefined };
    const { intent } = record.state;
    if (intent === null) return { ...choice, record: withState(record, record.state) };
    const { write, attempt, stamp } = intent;
    const known = this.#slots.get(attempt.slot);
    const writes = (known && commitOf(known.slot, attempt)?.writes) ?? [];
    if (write !== null && writes.some((one) => one.key === key && sameVersion(one.stamp, stamp)))
      return { ...choice, record: withState(record, record.state.with({ ...write, version: stamp, intent: null })) };
    const isUndecided = write !== null && (known?.isInDoubt ?? this.isEmptySlotInDoubt(attempt.slot));
    return {
      record: withState(record, record.state.with({ intent: null })),
      isInDoubt: choice.isInDoubt || isUndecided,
      hasUnread: choice.hasUnread || isUndecided,
    };
  }
}

function withState({ accepted }: ReplicaRecord, state: State): ReplicaRecord | undefined {
  return state.hasValue
    ? withoutRetained({ promised: accepted, accepted, state, maxOpTime: state.opTimeMax })
    : undefined;
}
