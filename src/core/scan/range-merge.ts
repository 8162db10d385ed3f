/**
 * Merges the rows that replicas returned for one key range, and finds the keys on which enough replicas agree
 * (docs/protocol.md rule 22).
 */
import { countBits, requiredReplicas, type Level } from '../level.js';
import { compareBallots } from '../register/ballot.js';
import { compareInScanOrder, type KeyRange } from './key-range.js';
import type { RangeRow, RowContent, RowStatus } from './range-rows.js';

/** One replica's rows, which are complete up to and including `through`. */
interface Listing {
  readonly node: string;
  readonly rows: readonly RangeRow[];
  /** Null if the rows reach the end of the range. */
  readonly through: string | null;
}

/** What the replicas hold for one key. Replica sets are bitmasks in ring order. */
export interface MergedRow {
  /** The row with the highest ballot. */
  readonly row: RangeRow;
  readonly replicas: readonly string[];
  /** `differs` means that the key needs a read of its own. */
  readonly status: RowStatus | 'differs';
  /** The value under the highest ballot, if a replica sent it. */
  readonly content: RowContent | null;
  /** The replicas that hold the highest ballot. */
  readonly holding: number;
  /** The replicas that returned a listing. */
  readonly answered: number;
}

export interface MergedRange {
  readonly rows: readonly MergedRow[];
  /** The key up to which every listing is complete; null at the end of the range. */
  readonly through: string | null;
}

interface MergeRules {
  readonly range: KeyRange;
  readonly level: Level;
  readonly replicasOf: (key: string) => readonly string[];
}

export function mergeListings(listings: readonly Listing[], rules: MergeRules): MergedRange {
  const { range } = rules;
  const through = commonEnd(listings, range);
  const [first] = listings;
  if (first?.through === through && listings.every(({ rows }) => rows === first.rows))
    return { rows: mergeIdentical(listings, rules), through };
  const next = listings.map(() => 0);
  const rows: MergedRow[] = [];
  for (;;) {
    const key = smallestKey(listings, next, range);
    if (key === undefined || (through !== null && compareInScanOrder(range, key, through) > 0))
      return { rows, through };
    const merged = takeKey(listings, next, key, rules);
    if (merged !== undefined) rows.push(merged);
  }
}

/** Merges listings that share one array of rows, as they do after their digests matched. */
function mergeIdentical(listings: readonly Listing[], { level, replicasOf }: MergeRules): MergedRow[] {
  const sets = new Map<readonly string[], { readonly answered: number; readonly isAgreed: boolean }>();
  const merged: MergedRow[] = [];
  for (const row of listings[0]!.rows) {
    const replicas = replicasOf(row.key);
    let set = sets.get(replicas);
    if (set === undefined) {
      let answered = 0;
      for (const { node } of listings) if (replicas.includes(node)) answered |= 1 << replicas.indexOf(node);
      sets.set(
        replicas,
        (set = { answered, isAgreed: countBits(answered) >= requiredReplicas(level, replicas.length) }),
      );
    }
    const { answered, isAgreed } = set;
    const status = isAgreed && row.status !== 'pending' ? row.status : 'differs';
    if (answered !== 0) merged.push({ row, replicas, status, content: row.content, holding: answered, answered });
  }
  return merged;
}

function commonEnd(listings: readonly Listing[], range: KeyRange): string | null {
  let end: string | null = null;
  for (const { through } of listings)
    if (through !== null && (end === null || compareInScanOrder(range, through, end) < 0)) end = through;
  return end;
}

function smallestKey(listings: readonly Listing[], next: readonly number[], range: KeyRange): string | undefined {
  let smallest: string | undefined;
  for (let i = 0; i < listings.length; i += 1) {
    const key = listings[i]!.rows[next[i]!]?.key;
    if (
      key !== undefined &&
      key !== smallest &&
      (smallest === undefined || compareInScanOrder(range, key, smallest) < 0)
    )
      smallest = key;
  }
  return smallest;
}

/** Advances every listing past `key` and combines their rows. Rows of nodes that are not replicas are ignored. */
function takeKey(
  listings: readonly Listing[],
  next: number[],
  key: string,
  { level, replicasOf }: MergeRules,
): MergedRow | undefined {
  const replicas = replicasOf(key);
  let best: RangeRow | undefined;
  let content: RowContent | null = null;
  let [holding, answered, isMixed] = [0, 0, false];
  for (let i = 0; i < listings.length; i += 1) {
    const { node, rows } = listings[i]!;
    const row = rows[next[i]!];
    const hasKey = row?.key === key;
    if (hasKey) next[i]! += 1;
    const index = replicas.indexOf(node);
    if (index < 0) continue;
    answered |= 1 << index;
    if (!hasKey) continue;
    const order = best === undefined ? 1 : row === best ? 0 : compareBallots(row.accepted, best.accepted);
    if (order < 0) continue;
    if (order > 0) {
      best = row;
      content = null;
      holding = 0;
      isMixed = false;
    }
    holding |= 1 << index;
    content ??= row.content;
    // Replicas with the same ballot can still disagree on whether the value has expired.
    isMixed ||= row.status !== best!.status;
  }
  if (best === undefined) return undefined;
  const isAgreed =
    !isMixed && best.status !== 'pending' && countBits(holding) >= requiredReplicas(level, replicas.length);
  return { row: best, replicas, status: isAgreed ? best.status : 'differs', content, holding, answered };
}
