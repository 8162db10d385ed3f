/**
 * An O(n log n) linearizability pre-check based on versions (Gibbons and Korach, "Testing shared memories", 1997).
 *
 * The write of a unique version and all reads of it form a contiguous block, and a compare-and-set on that version
 * extends the block. Let m be the earliest end and M the latest start in a block. Block A must precede block B if m(A)
 * < M(B). No order exists if two blocks must each precede the other: either the intervals m..M of two blocks with m < M
 * overlap, or a block's interval M..m lies inside such an interval.
 *
 * Otherwise, sorting blocks by min(m, M) yields the order that the search tries first. Only constraints without a
 * version (absent keys, failed conditions) can invalidate that order.
 */
import { firstIndexWhere } from './binary-search.js';
import { READ_ONLY, type RegisterModel } from './register-model.js';
import { IMPOSSIBLE_STATE } from './register-states.js';

interface PrecheckResult {
  /** False if the history is certainly not linearizable. */
  readonly possible: boolean;
  /** For each register state, a sort key that tells the search which to try first; Infinity if nothing is known. */
  readonly order: Float64Array;
}

interface VersionChainBounds {
  /** The earliest end and the latest start among the operations that wrote or read this chain of versions. */
  firstEnd: number;
  lastStart: number;
  /**
   * True if the operations on this chain of versions contradict real time, such as a read that ends before its write
   * starts.
   */
  broken: boolean;
}

/** The time bounds of operations that may occur in any order, such as all reads of one version. */
interface TimeBounds {
  firstEnd: number;
  firstStart: number;
  lastStart: number;
}

interface VersionUse {
  writer: TimeBounds | undefined;
  readers: TimeBounds | undefined;
  /** The mutations that are conditional on this state, each with the state that it writes. */
  readonly followers: { readonly group: TimeBounds; readonly target: number }[];
}

export function precheckVersionOrder(model: RegisterModel, initial: number): PrecheckResult {
  const { table } = model;
  const order = new Float64Array(table.size).fill(Infinity);
  const uses = usesOf(model, initial);
  const followed = new Set<number>();
  for (const { followers } of uses.values())
    for (const { target } of followers) if (uses.has(target)) followed.add(target);
  const blocks: VersionChainBounds[] = [];
  const placed = new Set<number>();
  for (const state of uses.keys()) {
    if (followed.has(state)) continue;
    const block = walkVersionChain(state, uses, placed);
    if (block === undefined || block.broken) return { possible: false, order };
    for (const member of block.states) order[member] = sortKeyOf(block);
    if (block.firstEnd !== Infinity || block.lastStart !== -Infinity) blocks.push(block);
  }
  // A version that the loop above did not reach is part of a cycle of compare-and-sets, which is not linearizable.
  const ring = [...uses.keys()].some((state) => !placed.has(state));
  return { possible: !ring && !hasConflictingChains(blocks), order };
}

function usesOf(model: RegisterModel, initial: number): Map<number, VersionUse> {
  const { table, steps } = model;
  const uses = new Map<number, VersionUse>();
  for (let state = IMPOSSIBLE_STATE; state < table.size; state += 1) {
    if (table.isUnique(state, initial)) uses.set(state, { writer: undefined, readers: undefined, followers: [] });
  }
  const start = uses.get(initial);
  if (start !== undefined) start.writer = { firstEnd: -Infinity, firstStart: -Infinity, lastStart: -Infinity };
  for (const { call, need, target } of steps) {
    const writes = uses.get(target);
    if (writes !== undefined) writes.writer = widenBounds(writes.writer, call.start, call.end);
    const looked = need.test === 'is' ? uses.get(need.state) : undefined;
    if (looked === undefined) continue;
    if (target === READ_ONLY) looked.readers = widenBounds(looked.readers, call.start, call.end);
    else looked.followers.push({ group: widenBounds(undefined, call.start, call.end), target });
  }
  addOptionalWriters(uses, model, initial);
  for (const [state, { writer }] of uses) if (writer === undefined && table.demand[state] === 0) uses.delete(state);
  return uses;
}

/** Registers writes with an uncertain outcome as possible writers of the versions that linearizable calls observed. */
function addOptionalWriters(
  uses: ReadonlyMap<number, VersionUse>,
  { table, pools }: RegisterModel,
  initial: number,
): void {
  for (const { targets, starts } of pools) {
    for (const target of targets) {
      const writes = uses.get(target);
      if (writes === undefined || target === initial || table.demand[target] === 0) continue;
      writes.writer = withPossibleWriter(writes.writer, starts[0]!);
    }
  }
}

function widenBounds(group: TimeBounds | undefined, start: number, end: number): TimeBounds {
  if (group === undefined) return { firstEnd: end, firstStart: start, lastStart: start };
  return {
    firstEnd: Math.min(group.firstEnd, end),
    firstStart: Math.min(group.firstStart, start),
    lastStart: Math.max(group.lastStart, start),
  };
}

/**
 * Adds another possible writer of a version. Any one of them may be the real writer, so only the earliest start counts.
 */
function withPossibleWriter(group: TimeBounds | undefined, start: number): TimeBounds {
  if (group === undefined) return { firstEnd: Infinity, firstStart: start, lastStart: start };
  const min = Math.min(group.lastStart, start);
  return { firstEnd: group.firstEnd, firstStart: min, lastStart: min };
}

/**
 * Follows the chain of compare-and-sets from version `first` and returns the time bounds of all its operations. Returns
 * undefined if a version has no writer or was replaced twice.
 */
function walkVersionChain(
  first: number,
  uses: ReadonlyMap<number, VersionUse>,
  placed: Set<number>,
): (VersionChainBounds & { states: number[] }) | undefined {
  const block = { firstEnd: Infinity, lastStart: -Infinity, broken: false, states: [] as number[] };
  let state: number | undefined = first;
  while (state !== undefined) {
    const use: VersionUse | undefined = uses.get(state);
    if (use === undefined) break;
    if (use.writer === undefined || use.followers.length > 1) return undefined;
    placed.add(state);
    block.states.push(state);
    if (state === first) extendChain(block, use.writer);
    if (use.readers !== undefined) extendChain(block, use.readers);
    const follower: VersionUse['followers'][number] | undefined = use.followers[0];
    if (follower !== undefined) extendChain(block, follower.group);
    state = follower?.target;
  }
  return block;
}

function extendChain(block: VersionChainBounds, group: TimeBounds): void {
  if (group.firstEnd < block.lastStart) block.broken = true;
  block.firstEnd = Math.min(block.firstEnd, group.firstEnd);
  block.lastStart = Math.max(block.lastStart, group.lastStart);
}

/**
 * Returns the sort key of a chain of versions. Subtracting 0.25 breaks ties in favour of a chain whose operations all
 * overlap in time.
 */
function sortKeyOf(block: VersionChainBounds): number {
  return block.firstEnd < block.lastStart ? block.firstEnd : block.lastStart - 0.25;
}

function hasConflictingChains(blocks: readonly VersionChainBounds[]): boolean {
  const stretches = blocks
    .filter(({ firstEnd, lastStart }) => firstEnd < lastStart)
    .sort((a, b) => a.firstEnd - b.firstEnd);
  for (let i = 1; i < stretches.length; i += 1) if (stretches[i]!.firstEnd < stretches[i - 1]!.lastStart) return true;
  return blocks.some(({ firstEnd, lastStart }) => {
    if (firstEnd < lastStart) return false;
    const around = stretches[firstIndexWhere(stretches.length, (at) => stretches[at]!.firstEnd >= lastStart) - 1];
    return around !== undefined && around.firstEnd < lastStart && firstEnd < around.lastStart;
  });
}
