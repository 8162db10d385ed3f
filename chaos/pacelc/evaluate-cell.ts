/**
 * Computes availability, latency, staleness and lost writes from the history of one PACELC measurement. Each side of a
 * network partition gets its own result.
 */
import { GUARANTEES, type Guarantee } from '../../src/core/receipt.js';
import type { CheckResult } from '../check.js';
import type { ReplicaDump } from '../checkers/convergence.js';
import { checkLinearizability } from '../checkers/linearizability.js';
import { byKey, isAcknowledged, isMutation, pairOperations, type Operation } from '../checkers/operation.js';
import type { Outcome } from '../checkers/verdict.js';
import type { HistoryEvent } from '../history.js';
import { clientGroupOf } from '../run/callers.js';
import { isAnswered, latencyOf, stalenessOf } from '../run/run-metrics.js';
import { readAges } from '../staleness.js';
import { isOnSide, sidesOf, type Phase, type Side } from './matrix-dimensions.js';

export interface Cell extends Phase {
  readonly side: Side;
  readonly calls: number;
  /** Fraction of calls that were served, from 0 to 1. */
  readonly availability: number;
  /** Median latency of served calls, or null if there were none. */
  readonly p50Ms: number | null;
  readonly p99Ms: number | null;
  readonly reads: number;
  /** Fraction of reads that were stale, or null if there were no reads. */
  readonly staleShare: number | null;
  readonly staleMaxMs: number;
  /** Fraction of the stale reads whose receipts had `mayDiverge`. */
  readonly warnedShare: number;
  /** Number of keys for which these clients' last acknowledged write was gone after the network healed. */
  readonly lostKeys: number;
  readonly writtenKeys: number;
  /** How many of the `lostKeys` had their lost write reported in the cluster's log of conflicts. */
  readonly listedKeys: number;
  /** Number of responses that claimed each consistency guarantee. */
  readonly claimed: Readonly<Record<Guarantee, number>>;
  /** The combined verdict of all checkers for this measurement. In a partition, it covers the clients of both sides. */
  readonly verdict: Outcome;
  /**
   * Whether these clients' results were in fact linearizable, whatever guarantee was claimed; null if no call was
   * served.
   */
  readonly looksLinearizable: boolean | null;
}

/** Returns whether the cluster reported this write as discarded in a conflict. `value` is formatted by `labelOf`. */
export type ConflictLedgerLookup = (key: string, value: string) => boolean;

/** @param beforeHeal - each node's records at the end of a partition */
export function evaluateCell(
  phase: Phase,
  history: readonly HistoryEvent[],
  result: CheckResult,
  isListed: ConflictLedgerLookup = () => false,
  beforeHeal: readonly ReplicaDump[] = [],
): Cell[] {
  const operations = pairOperations(history);
  const ages = new Map(readAges(operations).map(({ read, staleMs }) => [read, staleMs]));
  return sidesOf(phase.condition).map((side) => {
    const own = operations.filter(({ process, final }) => !final && isOnSide(side, clientGroupOf(process)));
    const answered = own.filter(isAnswered);
    const latency = latencyOf(own);
    const { reads, staleReads, staleMaxMs } = stalenessOf(own, ages);
    const warned = own.filter(({ receipt }) => receipt?.mayDiverge === true);
    return {
      ...phase,
      side,
      calls: own.length,
      availability: own.length === 0 ? 0 : answered.length / own.length,
      p50Ms: answered.length === 0 ? null : latency.percentileMs(50),
      p99Ms: answered.length === 0 ? null : latency.percentileMs(99),
      reads,
      staleShare: reads === 0 ? null : staleReads / reads,
      staleMaxMs,
      warnedShare: staleReads === 0 ? 0 : stalenessOf(warned, ages).staleReads / staleReads,
      ...countLostKeys(operations, side, isListed, beforeHeal),
      claimed: countClaimedGuarantees(answered),
      verdict: result.verdict,
      looksLinearizable: answered.length === 0 ? null : looksLinearizable(operations, side),
    };
  });
}

function countClaimedGuarantees(answered: readonly Operation[]): Record<Guarantee, number> {
  const count = (guarantee: Guarantee): number =>
    answered.filter(({ receipt }) => receipt?.guarantee === guarantee).length;
  return Object.fromEntries(GUARANTEES.map((guarantee) => [guarantee, count(guarantee)])) as Record<Guarantee, number>;
}

/**
 * Counts the keys on which one side of a partition lost its last write: the final value is older, or is the other
 * side's.
 *
 * Overlapping writes can be acknowledged in either order, so the one acknowledged last may already be overwritten on
 * its own side. The heal then discards the write that the side held, and the conflict ledger must list that one.
 */
function countLostKeys(
  operations: readonly Operation[],
  side: Side,
  isListed: ConflictLedgerLookup,
  beforeHeal: readonly ReplicaDump[],
): Pick<Cell, 'lostKeys' | 'writtenKeys' | 'listedKeys'> {
  let [lostKeys, writtenKeys, listedKeys] = [0, 0, 0];
  const replicas = beforeHeal.filter(({ node }) => isOnSide(side, node));
  for (const [key, ofKey] of byKey(operations)) {
    const last = ofKey
      .filter(
        (one) => isAcknowledged(one) && one.receipt?.superseded !== true && isOnSide(side, clientGroupOf(one.process)),
      )
      .reduce<Operation | undefined>(
        (latest, one) => (latest === undefined || one.endMs > latest.endMs ? one : latest),
        undefined,
      );
    const final = ofKey.findLast(({ kind, outcome, final: isFinal }) => kind === 'get' && outcome === 'ok' && isFinal);
    if (last === undefined || final === undefined) continue;
    writtenKeys += 1;
    const mayBeLast = ofKey.filter(
      (one) => isMutation(one) && isOnSide(side, clientGroupOf(one.process)) && one.endMs >= last.startMs,
    );
    if (mayBeLast.some(({ value }) => value === final.value)) continue;
    lostKeys += 1;
    const held = mayBeLast.filter(({ value }) => replicas.some(({ records }) => records.get(key)?.digest === value));
    const discarded = held.length > 0 ? held : [last];
    if (discarded.every(({ value }) => isListed(key, value ?? ''))) listedKeys += 1;
  }
  return { lostKeys, writtenKeys, listedKeys };
}

/**
 * Returns whether the results on one side of a partition were linearizable, whatever guarantee they claimed. The other
 * side's writes may or may not have applied.
 */
function looksLinearizable(operations: readonly Operation[], side: Side): boolean {
  const claimed = operations.map((one): Operation => {
    const isOwn = !one.final && isOnSide(side, clientGroupOf(one.process));
    return { ...one, receipt: { ...one.receipt, guarantee: isOwn ? 'linearizable' : 'eventual' } };
  });
  return checkLinearizability(claimed).verdict === 'valid';
}
