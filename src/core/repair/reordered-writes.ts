/**
 * Recognizes sequential writes that reach a replica out of order. If C overtakes B, a replica that holds A sees a
 * possible conflict, until B arrives and shows that C was based on B, and B on A.
 */
import { CONCURRENT_WITHIN_MS } from '../defaults.js';
import type { Ballot } from '../register/ballot.js';
import { isInChain } from './conflicts.js';

/** A write that came directly from its coordinator. */
interface WriteWithBaseBallot {
  readonly ballot: Ballot;
  /** The ballot that the write replaced on its coordinator. */
  readonly base: Ballot;
  readonly isLww: boolean;
}

interface PossibleConflict {
  /** The name of the ledger entry. */
  readonly name: string;
  readonly loser: Ballot;
  /** When the losing value was written, in microseconds. */
  readonly writtenAt: number;
  readonly winner: Ballot;
}

interface KeyHistory {
  writes: readonly WriteWithBaseBallot[];
  conflicts: readonly PossibleConflict[];
}

/**
 * The maximum number of keys whose recent writes are tracked. Evicting a key is safe: its possible conflicts just stay
 * in the conflict ledger.
 */
const KEYS_MAX = 1_024;
const HISTORY_PER_KEY_MAX = 16;

export class ReorderedWrites {
  readonly #historyByKey = new Map<string, KeyHistory>();

  has(key: string): boolean {
    return this.#historyByKey.has(key);
  }

  /** Records a write, and returns the possible conflicts that it shows to be ordinary overwrites. */
  addWrite(key: string, write: WriteWithBaseBallot): PossibleConflict[] {
    const history = this.#historyOf(key);
    history.writes = [...history.writes, write].slice(-HISTORY_PER_KEY_MAX);
    const cleared = history.conflicts.filter((conflict) => isOverwrite(conflict, history.writes));
    history.conflicts = history.conflicts.filter((conflict) => !cleared.includes(conflict));
    return cleared;
  }

  /** Records a possible conflict. Returns false if the known writes already show it to be an ordinary overwrite. */
  addConflict(key: string, conflict: PossibleConflict): boolean {
    const history = this.#historyOf(key);
    if (isOverwrite(conflict, history.writes)) return false;
    history.conflicts = [...history.conflicts.filter(({ name }) => name !== conflict.name), conflict].slice(
      -HISTORY_PER_KEY_MAX,
    );
    return true;
  }

  #historyOf(key: string): KeyHistory {
    let history = this.#historyByKey.get(key);
    if (history === undefined) this.#historyByKey.set(key, (history = { writes: [], conflicts: [] }));
    if (this.#historyByKey.size > KEYS_MAX) this.#historyByKey.delete(this.#historyByKey.keys().next().value!);
    return history;
  }
}

/** Whether one of the winner's ancestors would have replaced the loser without a conflict, had it arrived in order. */
function isOverwrite({ loser, writtenAt, winner }: PossibleConflict, writes: readonly WriteWithBaseBallot[]): boolean {
  const writesUpTo = (last: Ballot): WriteWithBaseBallot[] => writes.filter(({ ballot }) => isInChain(ballot, last));
  const ancestors = new Set(writesUpTo(winner));
  for (const { ballot, base, isLww } of ancestors) {
    if (isInChain(loser, base)) return true;
    if (isLww && Math.abs(ballot.time - writtenAt) <= CONCURRENT_WITHIN_MS * 1_000) return true;
    for (const parent of writesUpTo(base)) ancestors.add(parent);
  }
  return false;
}
