/** The matrix in words and figures, for the terminal, Markdown and the page alike. */
import { GUARANTEES } from '../../src/core/receipt.js';
import { CONDITION_TITLES, type Phase } from './cells.js';
import type { Cell } from './judge-cell.js';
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

/** The policy, and the store where it is another one. */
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

/** What receipts vouched for; with its share where they did not agree. */
export function claimText({ claimed }: Cell): string {
  const total = GUARANTEES.reduce((sum, guarantee) => sum + claimed[guarantee], 0);
  if (total === 0) return 'refused';
  const given = GUARANTEES.filter((guarantee) => claimed[guarantee] > 0);
  if (given.length === 1) return given[0]!;
  return given.map((guarantee) => `${guarantee} ${percent(claimed[guarantee] / total)}`).join(', ');
}

/** Whether every checker agreed, and what the answers looked like beyond what they claimed. */
export function heldText({ verdict, looksLinearizable, claimed }: Cell): string {
  if (verdict === 'undecided' && looksLinearizable === null) return 'nothing to check';
  const said = verdict === 'valid' ? 'yes' : verdict === 'invalid' ? 'NO' : 'undecided';
  const claimsLess = claimed.quorum > 0 || claimed.eventual > 0;
  if (looksLinearizable === null || !claimsLess) return said;
  return `${said}; ${looksLinearizable ? 'looked linearizable' : 'was not linearizable'}`;
}

export function summaryOf({ operations, checkedLinearizable, linearizabilityViolations }: Matrix): string {
  return (
    `${count(operations)} operations; ${count(checkedLinearizable)} with a linearizable receipt were checked: ` +
    `${linearizabilityViolations === 0 ? 'no violation' : `${linearizabilityViolations} VIOLATIONS`}.`
  );
}

export function machineText({ machine, toxiproxy, secondsPerPhase, seed }: Matrix): string {
  return (
    `Three nodes, three home replicas, all processes and clients on ${machine.cores} cores (${machine.cpu}), ` +
    `Node ${machine.node.slice(1)}, load average ${machine.loadAverage.toFixed(1)} before the run, a sync of the disk ` +
    `${machine.syncMs.toFixed(1)} ms, ${toxiproxy} Toxiproxy in every link and client path, ` +
    `${secondsPerPhase} s for each row or pair of rows, seed ${seed}.`
  );
}

/** Where the second part of the page begins. */
const BESIDE = '## Beside Cassandra';

/** The page with this matrix in place of the one that it had; what it says of the other stores, or of this one, stays. */
export function withMatrix(page: string, matrix: Matrix, command: string): string {
  const at = page.indexOf(BESIDE);
  const [own, beside] = at < 0 ? [page, ''] : [page.slice(0, at), page.slice(at)];
  const isCompared = matrix.engines.length > 1;
  return isCompared
    ? `${own.trimEnd()}\n\n${besideOf(matrix, command)}`
    : `${markdownOf(matrix, command)}\n${beside}`.trimEnd() + '\n';
}

function besideOf(matrix: Matrix, command: string): string {
  return `${BESIDE}

Written by \`${command}\`.

${summaryOf(matrix)} ${machineText(matrix)}

The same callers on both stores, one after the other under each policy, after 20 s that do not count. Nodes of
Cassandra 5 have 512 MB of heap and answer a write once it is on the disk; under PC/EC, writes at QUORUM and ALL and
reads at QUORUM go through their Paxos.

- They keep no ledger: of the acknowledged writes that are lost after a heal, nobody is told. Of ours, **listed** ones are.
- They give up a node that does not answer after some 20 s, longer than these partitions. Until then, who needs it waits,
  and under PC/EC also some of those who meet each other at a key on the side of the majority.

${tableOf(matrix)}`;
}

function tableOf({ cells }: Matrix): string {
  const line = (texts: readonly string[]): string => `| ${texts.join(' | ')} |\n`;
  return [HEAD, HEAD.map((_, at) => (at >= 3 && at <= 8 ? '--:' : '---')), ...cells.map(rowOf)].map(line).join('');
}

function markdownOf(matrix: Matrix, command: string): string {
  return `# The PACELC matrix, measured

Written by \`${command}\`.

${summaryOf(matrix)} ${machineText(matrix)}

- **network**: in the partition, n1 is cut off from n2 and n3; majority and minority are the clients of the two sides.
- **answered**: share of the calls. What was refused was refused for certain, or is unknown and counted as not answered.
- **stale reads**: a write that began after the shown one had ended was acknowledged before the read began, on whichever
  side of the partition; **stalest**: how long before.
- **lost after heal**: keys whose last acknowledged write on this side was gone once all replicas were the same again;
  **listed**: those of them that the conflict ledger accounts for.
- **claimed**: what the receipts vouched for. **held**: whether every checker agreed (linearizability of what claims it,
  sessions, lost and repeated writes, receipts, convergence), and, where less was claimed, what the answers looked like
  to the clients of that side alone.

The first second of a partition, before the nodes suspect each other, is part of the measurement. Latency is that of
twelve callers who go on without a pause, on a machine that carries everything: compare rows, not machines.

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
