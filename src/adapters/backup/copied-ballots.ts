/** Remembers at which ballot a backup has copied each key, to tell which writes it holds (docs/protocol.md rule 34b). */
import { TOMBSTONE_GRACE_MS } from '../../core/defaults.js';
import { ballotText, parseBallotText, type NamedBallot } from '../../core/register/ballot-text.js';
import { NO_BALLOT, type Micros } from '../../core/register/ballot.js';
import type { Version } from '../../core/register/version.js';
import { ScratchTable } from '../disk/scratch-table.js';

export class CopiedBallots implements Disposable {
  readonly #byKey = new ScratchTable<string>();
  /** For the keys that had no state, by the last key of their page. */
  readonly #byPage = new ScratchTable<string>();
  #ofLastPage = '';

  /** @param ballot - the {@link ballotText} of the key's value or tombstone */
  set(key: string, ballot: string): void {
    this.#byKey.set(key, ballot);
  }

  /** Notes that the key had no state at the time `clock`. */
  setStateless(key: string, clock: Micros): void {
    this.set(key, statelessBallot(clock));
  }

  /** Notes the time at which a page was listed. Its other keys had no state then. `through` is '' for the last page. */
  setPage(through: string, clock: Micros): void {
    if (through === '') this.#ofLastPage = statelessBallot(clock);
    else this.#byPage.set(through, statelessBallot(clock));
  }

  of(key: string): NamedBallot {
    return parseBallotText(this.#byKey.get(key) ?? this.#byPage.atOrAfter(key) ?? this.#ofLastPage);
  }

  /**
   * Whether the copy of the key includes the consensus write that created this version. Undefined if two nodes chose
   * the same microsecond, because their names order such ballots, and a version has none.
   */
  includes(key: string, version: Version): boolean | undefined {
    const copied = this.of(key);
    if (version.time !== copied.time) return version.time < copied.time;
    return version.incarnation === copied.incarnation ? version.sub <= copied.sub : undefined;
  }

  [Symbol.dispose](): void {
    this.#byKey[Symbol.dispose]();
    this.#byPage[Symbol.dispose]();
  }
}

/**
 * The earlier writes of a key without a state were collected, so they are older than the grace period (rule 17). Its
 * later writes are not older than `clock`. This ballot lies halfway between the two.
 */
function statelessBallot(clock: Micros): string {
  return ballotText({ ...NO_BALLOT, time: Math.max(0, clock - (TOMBSTONE_GRACE_MS / 2) * 1_000) });
}
