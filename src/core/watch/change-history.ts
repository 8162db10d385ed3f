/**
 * A node's bounded in-memory change log for watches, in commit order. It has the latest change of each key, and the
 * key's latest change with each kind of event.
 */
import { sameBallot, type Ballot } from '../register/ballot.js';
import { formatVersion, NO_VERSION, sameVersion, versionOf } from '../register/version.js';
import { supersedes, type KeyEvent, type KeyEventName } from './key-events.js';

export interface KeyChange {
  readonly key: string;
  /** The ballot of the change. A read that returns a lower ballot does not include it. */
  readonly accepted: Ballot;
  /** Whether the change deleted the key on this node. */
  readonly deleted: boolean;
  /** What the change did to the key. Nodes of release 0.6.0 do not report it. */
  readonly events?: { readonly list: readonly { readonly name: KeyEventName; readonly version: string }[] } | null;
}

interface Entry extends Omit<KeyChange, 'events'> {
  readonly events: readonly KeyEvent[];
  /** The change's sequence number, starting at 1. */
  readonly position: number;
  isCurrent: boolean;
  /** The key's previous entry that is not superseded. */
  earlier: Entry | undefined;
}

export interface ChangesAfter {
  readonly changes: readonly KeyChange[];
  /** The position up to which `changes` is complete. */
  readonly position: number;
}

/** Stands for the usual events, one `set` whose version follows from the ballot, so that no entry has to keep its own. */
const PLAIN_WRITE: readonly KeyEvent[] = [{ name: 'set', version: NO_VERSION }];

function isPlainWrite(events: readonly KeyEvent[], accepted: Ballot): boolean {
  return events.length === 1 && events[0]!.name === 'set' && sameVersion(events[0]!.version, versionOf(accepted, 0));
}

/** Approximate memory per entry, without its key. */
const ENTRY_BYTES = 400;

export function entryBytes(key: string): number {
  return ENTRY_BYTES + key.length * 2;
}

export class ChangeHistory {
  /** The approximate memory in use, including the superseded and evicted entries that await compaction. */
  bytes = 0;
  /** Changes in position order. Superseded entries are compacted away periodically. */
  #entries: Entry[] = [];
  /** The index of the first entry that has not been evicted. */
  #firstRetainedIndex = 0;
  readonly #newestByKey = new Map<string, Entry>();
  #currentBytes = 0;
  #lastEvictedPosition = 0;
  #lastPosition = 0;

  /** @param bytesMax - the oldest changes are evicted beyond this size */
  constructor(private readonly bytesMax: number) {}

  /** The position of the last change. */
  get end(): number {
    return this.#lastPosition;
  }

  /** Whether the history still has every change after this position. */
  reaches(position: number): boolean {
    return position >= this.#lastEvictedPosition && position <= this.#lastPosition;
  }

  /** Whether enough changes have followed this position to fill half the history, if keys have 200 characters. */
  isNearEviction(position: number): boolean {
    return (this.#lastPosition - position) * ENTRY_BYTES > this.bytesMax / 4;
  }

  /** Appends a change. Returns false if it duplicates the key's latest change. */
  add(key: string, accepted: Ballot, deleted = false, given: readonly KeyEvent[] = []): boolean {
    const earlier = this.#newestByKey.get(key);
    if (earlier !== undefined && sameBallot(earlier.accepted, accepted)) return false;
    const events = isPlainWrite(given, accepted) ? PLAIN_WRITE : given;
    this.#lastPosition += 1;
    const entry = { key, accepted, deleted, events, position: this.#lastPosition, isCurrent: true, earlier };
    this.#entries.push(entry);
    this.#newestByKey.set(key, entry);
    this.#currentBytes += entryBytes(key);
    this.bytes += entryBytes(key);
    this.#unlinkSuperseded(entry, events);
    while (this.#currentBytes > this.bytesMax) this.#dropFirst();
    if (this.bytes > Math.min(1.25 * this.bytesMax, 2 * this.#currentBytes + 1_000 * ENTRY_BYTES)) this.#compact();
    return true;
  }

  /** Returns up to `limit` changes after `position` whose keys match `isAsked`. */
  after(position: number, limit: number, isAsked: (key: string) => boolean): ChangesAfter {
    const changes: KeyChange[] = [];
    for (let at = this.#indexAfter(position); at < this.#entries.length; at += 1) {
      const { key, accepted, deleted, events, isCurrent, position: through } = this.#entries[at]!;
      if (!isCurrent || !isAsked(key)) continue;
      const list = events.map(({ name, version }) => ({
        name,
        version: formatVersion(events === PLAIN_WRITE ? versionOf(accepted, 0) : version),
      }));
      changes.push({ key, accepted, deleted, events: { list } });
      if (changes.length === limit) return { changes, position: through };
    }
    return { changes, position: this.#lastPosition };
  }

  #dropFirst(): void {
    const { key, position, isCurrent } = this.#entries[this.#firstRetainedIndex]!;
    this.#firstRetainedIndex += 1;
    this.#lastEvictedPosition = position;
    if (!isCurrent) return;
    this.#currentBytes -= entryBytes(key);
    let later = this.#newestByKey.get(key)!;
    if (later.position === position) return void this.#newestByKey.delete(key);
    while (later.earlier!.position !== position) later = later.earlier!;
    later.earlier = undefined;
  }

  /** Removes the entries before `entry` whose kinds of events all occur later. */
  #unlinkSuperseded(entry: Entry, laterEvents: readonly KeyEvent[]): void {
    while (entry.earlier !== undefined && supersedes(laterEvents, entry.earlier.events)) {
      entry.earlier.isCurrent = false;
      this.#currentBytes -= entryBytes(entry.key);
      entry.earlier = entry.earlier.earlier;
    }
    if (entry.earlier !== undefined) this.#unlinkSuperseded(entry.earlier, [...laterEvents, ...entry.earlier.events]);
  }

  #compact(): void {
    this.#entries = this.#entries.slice(this.#firstRetainedIndex).filter(({ isCurrent }) => isCurrent);
    this.#firstRetainedIndex = 0;
    this.bytes = this.#currentBytes;
  }

  /** Binary search for the first entry after `position`. */
  #indexAfter(position: number): number {
    let low = this.#firstRetainedIndex;
    let high = this.#entries.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#entries[middle]!.position <= position) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
