/** Keeps the histories of this replica's busy keys, and decides when one is sent (docs/protocol.md rule 14b). */
import { HISTORY_ENTRIES_MAX, HISTORY_LIFETIME_MS } from '../../core/defaults.js';
import { isReservedKey } from '../../core/idempotency/idempotency-record.js';
import { sameBallot, type Ballot, type Micros } from '../../core/register/ballot.js';
import { needsHistory, OpHistory, type EncodedHistory } from '../../core/register/op-history.js';
import type { OutcomeEntry } from '../../core/register/outcome-entry.js';
import type { AcceptMessage, PrepareMessage } from '../../core/register/peer-message.js';
import type { ReplicaRecord } from '../../core/register/register.js';

/** Approximate memory per history, without its key and entries. */
const HISTORY_OVERHEAD_BYTES = 400;

export class HistoryTable {
  /** Two generations. A history moves to the newer one when it changes, so that the idle ones are dropped first. */
  #newer = new Map<string, OpHistory>();
  #older = new Map<string, OpHistory>();
  #newerBytes = 0;
  #newerSince: Micros = 0;

  constructor(
    private readonly bytesMax: number,
    private readonly entriesMax = HISTORY_ENTRIES_MAX,
  ) {}

  latest(key: string): OpHistory | undefined {
    return this.#newer.get(key) ?? this.#older.get(key);
  }

  /** Returns the history of the state that was accepted under `ballot`. */
  at(key: string, ballot: Ballot): OpHistory | undefined {
    const history = this.latest(key);
    return history?.isAt(ballot) === true ? history : undefined;
  }

  /** Follows a change that has recorded `entries` in the state of `before`. */
  extend(
    key: string,
    before: ReplicaRecord,
    after: ReplicaRecord,
    entries: readonly OutcomeEntry[] | Uint8Array,
    now: Micros,
  ): void {
    if (!needsHistory(after.state!, now) || isReservedKey(key)) return;
    const newer = this.#newer.get(key);
    const known = newer ?? this.#older.get(key);
    const history = known?.isAt(before.accepted) === true ? known : startHistory(before, after);
    if (history === undefined) return;
    const bytesBefore = history.allocatedBytes;
    history.ballot = after.accepted;
    if (entries instanceof Uint8Array) history.addEncoded(entries);
    else for (const entry of entries) history.add(entry);
    if (history !== newer) return this.#keep(key, history, now);
    if (history.isFull(this.entriesMax)) history.trim(now, this.entriesMax);
    this.#count(history.allocatedBytes - bytesBefore, now);
  }

  accepted({ key, base, history }: AcceptMessage, before: ReplicaRecord, after: ReplicaRecord, now: Micros): void {
    if (history === undefined) return;
    if (history.floor !== null) this.#keep(key, new OpHistory(after.accepted, history.floor, history.bytes), now);
    else if (base !== undefined && sameBallot(base, before.accepted))
      this.extend(key, before, after, history.bytes, now);
  }

  /** Returns the history for a promise, unless the coordinator has it. */
  forPromise(
    { key, history: known }: PrepareMessage,
    { accepted, state }: ReplicaRecord,
    now: Micros,
  ): EncodedHistory | undefined {
    if (state === null || (known !== undefined && sameBallot(known, accepted))) return undefined;
    const history = needsHistory(state, now) ? this.at(key, accepted) : undefined;
    return history && { floor: history.floor, bytes: history.bytes.slice() };
  }

  #keep(key: string, history: OpHistory, now: Micros): void {
    history.trim(now, this.entriesMax);
    this.#newer.set(key, history);
    this.#count(HISTORY_OVERHEAD_BYTES + key.length + history.allocatedBytes, now);
  }

  #count(addedBytes: number, now: Micros): void {
    this.#newerBytes += addedBytes;
    if (this.#newerBytes < this.bytesMax / 2 && Math.abs(now - this.#newerSince) < HISTORY_LIFETIME_MS * 1_000) return;
    this.#older = this.#newer;
    this.#newer = new Map();
    [this.#newerBytes, this.#newerSince] = [0, now];
  }
}

/** A history starts with the first eviction of a recent operation. */
function startHistory({ accepted, state }: ReplicaRecord, after: ReplicaRecord): OpHistory | undefined {
  if (state === null || state.blind || state.isDamaged) return undefined;
  return after.state!.windowFloor > state.windowFloor ? OpHistory.ofWindow(accepted, state) : undefined;
}
