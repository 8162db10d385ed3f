/** Formats the PACELC matrix for the terminal, Markdown and HTML. */
import { GUARANTEES } from '../../src/core/receipt.js';
import { CONDITION_TITLES, type Phase } from './cells.js';
import type { Cell } from './evaluate-cell.js';
import type { Matrix } from './matrix.js';

export const HEAD = [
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
    staleShare === null ? '–' : percent(staleShare),
    staleShare === null ? '–' : milliseconds(staleMaxMs),
    writtenKeys === 0 ? '–' : `${lostKeys} of ${writtenKeys} keys${lostKeys === 0 ? '' : `, ${listedKeys} listed`}`,
    claimText(cell),
    heldText(cell),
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

/** Formats the checkers' verdict. For weaker guarantees, adds whether the results were linearizable anyway. */
export function heldText({ verdict, looksLinearizable, claimed }: Cell): string {
  if (verdict !== 'invalid' && looksLinearizable === null) return 'nothing to check';
  const said = verdict === 'valid' ? 'yes' : verdict === 'invalid' ? 'NO' : 'undecided';
  const claimsLess = claimed.quorum > 0 || claimed.eventual > 0;
  if (looksLinearizable === null || !claimsLess) return said;
  return `${said}; ${looksLinearizable ? 'looked linearizable' : 'was not linearizable'}`;
}

export function summaryOf({ operations, checkedLinearizable, linearizabilityViolations }: Matrix): string {
  return (
    `Measured ${count(operations)} operations. Checked ${count(checkedLinearizable)} linearizable operations, including untimed bursts: ` +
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

/** The heading that starts the Cassandra section of the page. */
const COMPARISON_HEADING = '## Comparison with Cassandra';

/**
 * Writes the results into the text of docs/pacelc.md. Replaces either the Fulcrum section or the Cassandra comparison,
 * depending on what was measured.
 */
export function withMatrix(page: string, matrix: Matrix, command: string): string {
  const at = page.indexOf(COMPARISON_HEADING);
  const [own, beside] = at < 0 ? [page, ''] : [page.slice(0, at), page.slice(at)];
  const isCompared = matrix.engines.length > 1;
  return isCompared
    ? `${own.trimEnd()}\n\n${comparisonOf(matrix, command)}`
    : `${markdownOf(matrix, command)}\n${beside}`.trimEnd() + '\n';
}

function comparisonOf(matrix: Matrix, command: string): string {
  return `${COMPARISON_HEADING}

Written by \`${command}\`.

${summaryOf(matrix)}

${machineText(matrix)}

The stores run the same workload, one at a time, after a 20 s warm-up. Each Cassandra 5 node has a 512 MB heap and syncs
writes before acknowledging them. Under PC/EC, Cassandra uses Paxos for writes at QUORUM and ALL and for reads at QUORUM.

- Cassandra has no conflict ledger, so its lost writes are never **listed**.
- Cassandra marks an unresponsive node as down after about 20 s. Until then, requests that need that node wait. Under
  PC/EC, so do some contended requests on the majority side.

${tableOf(matrix)}`;
}

function tableOf({ cells }: Matrix): string {
  const line = (texts: readonly string[]): string => `| ${texts.join(' | ')} |\n`;
  return [HEAD, HEAD.map((_, at) => (at >= 3 && at <= 8 ? '--:' : '---')), ...cells.map(rowOf)].map(line).join('');
}

function markdownOf(matrix: Matrix, command: string): string {
  return `# The PACELC matrix, measured

This page shows the latency, availability and staleness of each policy and consistency level. Nodes and clients share
one machine, so compare rows with each other rather than with other hardware.

## Method

Twelve callers (four per node) send 50 % reads and 50 % writes to twelve keys, with almost no pause between calls.
Partition rows include the first second, before the nodes detect the failure.

- **network**: the partition separates n1 (minority) from n2 and n3 (majority). Each side's clients have their own row.
- **answered**: the percentage of calls that succeeded. Rejected calls and unknown outcomes count as unanswered.
- **stale reads**: reads that missed a newer write, acknowledged on either side before the read began.
- **stalest**: the longest time from such an acknowledgement to the start of the stale read.
- **lost after heal**: keys whose last acknowledged write on this side was gone once the replicas had converged.
  **listed** counts those recorded in the conflict ledger.
- **claimed**: the guarantee in the receipts.
- **held**: whether all checkers passed (linearizability, sessions, lost and duplicate writes, receipts, convergence).
  For weaker guarantees, it also shows whether that side's results were linearizable anyway.

## Results

Written by \`${command}\`.

${summaryOf(matrix)}

${machineText(matrix)}

${tableOf(matrix)}`;
}

function milliseconds(ms: number | null): string {
  if (ms === null) return '–';
  return `${ms < 10 ? ms.toFixed(1) : Math.round(ms)} ms`;
}

function percent(share: number): string {
  const hundredths = share * 100;
  return `${hundredths > 0 && hundredths < 0.1 ? '<0.1' : hundredths.toFixed(1).replace(/\.0$/, '')} %`;
}

function count(number: number): string {
  return number.toLocaleString('en-US');
}
