/** Chooses the state that a coordinator builds on after a prepare round (docs/protocol.md rules 7a and 16). */
import { compareBallots, maxBallot, NO_BALLOT, sameBallot, type Ballot } from './ballot.js';
import { majority } from '../level.js';
import type { PromiseReply } from './peer-message.js';
import { State } from './state.js';

/**
 * A key's state and accepted ballot that repair (such as hinted handoff) offers to a consensus round as a candidate
 * (rule 16).
 */
export interface RepairSeed {
  readonly ballot: Ballot;
  readonly state: State;
}

/**
 * Returns the intact state with the highest accepted ballot. A last-writer-wins state has no operation history, so its
 * deduplication cutoff (`windowFloor`) is raised. A state offered by repair (`seed`) counts only if it is newer than
 * every purged tombstone; otherwise it could resurrect a deleted value (scenario D5).
 */
export function adopt(
  promises: readonly PromiseReply[],
  seed?: RepairSeed,
): { readonly accepted: Ballot; readonly base: State } {
  const best = highestIntact(promises)!;
  let maxOpTime = 0;
  for (const promise of promises) maxOpTime = Math.max(maxOpTime, promise.maxOpTime);
  const floor = promises.reduce((highest, promise) => maxBallot(highest, promise.floor), NO_BALLOT);
  const isSeeded = seed !== undefined && compareBallots(seed.ballot, maxBallot(best.accepted, floor)) > 0;
  const { accepted, state } = isSeeded ? { accepted: seed.ballot, state: seed.state } : best;
  if (state === null) return { accepted: NO_BALLOT, base: State.absent(maxOpTime) };
  if (!state.blind) return { accepted, base: state };
  return { accepted, base: state.with({ blind: false, windowFloor: Math.max(state.windowFloor, maxOpTime) }) };
}

/**
 * Whether a consensus round may adopt the highest intact state (rule 28d). A damaged state with a higher ballot may be
 * ignored only if the promises prove that no majority has accepted that damaged state.
 */
export function mayAdopt(promises: readonly PromiseReply[], replicas: number): boolean {
  const best = highestIntact(promises);
  if (best === undefined) return false;
  const without = promises.filter(({ accepted }) => compareBallots(accepted, best.accepted) <= 0).length;
  return without === promises.length || replicas - without < majority(replicas);
}

function highestIntact(promises: readonly PromiseReply[]): PromiseReply | undefined {
  let best: PromiseReply | undefined;
  for (const promise of promises) {
    if (promise.state?.isDamaged === true) continue;
    if (best === undefined || compareBallots(promise.accepted, best.accepted) > 0) best = promise;
    // Copies of one state may differ in whether they have its retained outcomes (rule 20i).
    else if (best.state?.retained === null && sameBallot(promise.accepted, best.accepted)) best = promise;
  }
  return best;
}
