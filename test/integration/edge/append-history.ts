/** Checks a history of transactions that read keys and then append their own ID, and a comma, to some of them. */

export interface AppendTransaction {
  readonly id: string;
  /** The value of each key before the transaction, including the written keys. */
  readonly reads: ReadonlyMap<string, string>;
  readonly written: readonly string[];
  readonly startMs: number;
  readonly endMs: number;
}

/**
 * Replays the history in an order that respects real time. Values never repeat, so no search is needed: a transaction
 * can run once it matches the state and no other one still has to see a value that it replaces.
 */
export function isStrictlySerializable(history: readonly AppendTransaction[]): boolean {
  const state = new Map<string, string>();
  const pending = new Set(history);
  const sees = ({ reads }: AppendTransaction, key: string): boolean => reads.get(key) === (state.get(key) ?? '');
  const canRun = (one: AppendTransaction): boolean =>
    one.reads.keys().every((key) => sees(one, key)) &&
    pending
      .values()
      .every((other) => other === one || (other.endMs >= one.startMs && !one.written.some((key) => sees(other, key))));
  for (let next = pending.values().find(canRun); next !== undefined; next = pending.values().find(canRun)) {
    pending.delete(next);
    for (const key of next.written) state.set(key, `${state.get(key) ?? ''}${next.id},`);
  }
  return pending.size === 0;
}
