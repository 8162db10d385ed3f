/** Formats the PACELC matrix for the terminal, Markdown and HTML. */
import { GUARANTEES } from '../../src/core/receipt.js';
import { CONDITION_TITLES, type Phase } from './matrix-dimensions.js';
import type { Cell } from './evaluate-cell.js';
import type { Matrix } from './matrix.js';

export const COLUMN_HEADERS = [
  'policy',
  'level',
  'network',
  'p50',
  'p99',
  'answered',
  'stale reads',
  'stalest',
  'lost after heal',
  'claimed',
  'held',
] as const;

/** Returns the policy name, followed by the store if it is not Fulcrum. */
export function policyText({ engine, policy }: Phase): string {
  return engine === 'fulcrum' ? policy : `${policy} on Cassandra`;
}

export function rowOf(cell: Cell): string[] {
  const { level, condition, side, availability, staleShare, staleMaxMs, lostKeys, writtenKeys, listedKeys } = cell;
  return [
    policyText(cell),
    level,
    side === 'all' ? CONDITION_TITLES[condition] : `${CONDITION_TITLES[condition]}, ${side}`,
    milliseconds(cell.p50Ms),
    milliseconds(cell.p99Ms),
    percent(availability),
    staleText(cell),
    staleShare === null ? '–' : milliseconds(staleMaxMs),
    writtenKeys === 0 ? '–' : `${lostKeys} of ${writtenKeys} keys${lostKeys === 0 ? '' : `, ${listedKeys} listed`}`,
    claimText(cell),
    verdictText(cell),
  ];
}

/** Lists the consistency guarantees that a measurement's responses claimed, with percentages if there are several. */
export function claimText({ claimed }: Cell): string {
  const total = GUARANTEES.reduce((sum, guarantee) => sum + claimed[guarantee], 0);
  if (total === 0) return 'refused';
  const given = GUARANTEES.filter((guarantee) => claimed[guarantee] > 0);
  if (given.length === 1) return given[0]!;
  return given.map((guarantee) => `${guarantee} ${percent(claimed[guarantee] / total)}`).join(', ');
}

/**
 * Formats the checkers' verdict. For weaker guarantees, adds whether the results were linearizable anyway. The checkers
 * let a read miss the other side's `eventual` writes, so a pass is qualified by the stale reads and lost writes.
 */
export function verdictText({ verdict, looksLinearizable, claimed, side, staleShare, lostKeys }: Cell): string {
  if (verdict !== 'invalid' && looksLinearizable === null) return 'nothing to check';
  const missedWrites = (staleShare ?? 0) > 0 || lostKeys > 0;
  const claimsOverlap = claimed.linearizable + claimed.quorum > 0;
  if (verdict === 'valid' && side !== 'all' && claimsOverlap && missedWrites) return 'this side only';
  const text = verdict === 'valid' ? 'yes' : verdict === 'invalid' ? 'NO' : 'undecided';
  const claimsLess = claimed.quorum > 0 || claimed.eventual > 0;
  if (looksLinearizable === null || !claimsLess) return text;
  return `${text}; ${looksLinearizable && !missedWrites ? 'looked linearizable' : 'was not linearizable'}`;
}

function staleText({ staleShare, warnedShare }: Cell): string {
  if (staleShare === null) return '–';
  return warnedShare > 0 ? `${percent(staleShare)}, ${percent(warnedShare)} warned` : percent(staleShare);
}

export function summaryOf({ operations, checkedLinearizable, linearizabilityViolations }: Matrix): string {
  return (
    `Measured ${formatCount(operations)} operations. Checked ${formatCount(checkedLinearizable)} linearizable operations, including untimed bursts: ` +
    `${linearizabilityViolations === 0 ? 'no violation' : `${linearizabilityViolations} VIOLATIONS`}.`
  );
}

export function machineText({ machine, toxiproxy, secondsPerPhase, seed }: Matrix): string {
  return (
    `Setup: three nodes, replication factor 3, ${toxiproxy} Toxiproxy on every link, ` +
    `${secondsPerPhase} s per measurement, seed ${seed}. All processes shared ${machine.cores} cores (${machine.cpu}), ` +
    `with Node ${machine.node.slice(1)}, ${machine.syncMs.toFixed(1)} ms per fsync ` +
    `and a load average of ${machine.loadAverage.toFixed(1)} before the run.`
  );
}

export function milliseconds(ms: number | null): string {
  if (ms === null) return '–';
  return `${ms < 10 ? ms.toFixed(1) : Math.round(ms)} ms`;
}

export function percent(share: number): string {
  const hundredths = share * 100;
  return `${hundredths > 0 && hundredths < 0.1 ? '<0.1' : hundredths.toFixed(1).replace(/\.0$/, '')} %`;
}

function formatCount(number: number): string {
  return number.toLocaleString('en-US');
}
