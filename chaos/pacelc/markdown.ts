/**
 * Generates docs/experiments/pacelc.md. The prose repeats no measured figure, so it stays valid after a new
 * measurement.
 */
import type { Matrix } from './matrix.js';
import { COLUMN_HEADERS, machineText, rowOf, summaryOf } from './tables.js';

/** The heading that starts the optional Cassandra results at the end of the page. */
const COMPARISON_HEADING = '## Results with Cassandra';

/**
 * Writes the results into the text of docs/experiments/pacelc.md. Replaces either the Fulcrum section or the Cassandra
 * comparison, depending on what was measured.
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

${tableOf(matrix)}`;
}

function tableOf({ cells }: Matrix): string {
  const line = (texts: readonly string[]): string => `| ${texts.join(' | ')} |\n`;
  return [COLUMN_HEADERS, COLUMN_HEADERS.map((_, at) => (at >= 3 && at <= 8 ? '--:' : '---')), ...cells.map(rowOf)]
    .map(line)
    .join('');
}

function markdownOf(matrix: Matrix, command: string): string {
  return `# The PACELC matrix, measured

![Latency, stale reads and availability of each policy and consistency level](pacelc.svg)

- **Start with PC/EC at QUORUM.** No read is stale and no acknowledged write is lost. Each call waits for another node,
  and the minority side of a partition is refused.
- **Read at ONE where an old value is acceptable.** That saves the round trip between nodes, but the slower the links,
  the more reads are stale.
- **Choose EL for keys that are only overwritten.** Concurrent writes then need no consensus, and the last writer wins.
- **Choose PA only if a lost write costs less than a refused one.** In a partition, both sides answer, read stale values
  and can lose writes. That includes the majority, whose receipts [can still say \`linearizable\`](../policies.md#what-linearizable-covers).
- **Use ALL only if every replica must have the write.** Under PC, it is no fresher than QUORUM, and fails as soon as one
  replica is unreachable.

## Method

Nodes and clients share one machine, so compare rows with each other rather than with other hardware.
After a 20 s warm-up, twelve callers (four per node) send 50 % reads and 50 % writes to twelve keys. Each pauses for
100 ms on average between calls, so that the processors are not saturated.
Partition rows include the first second, before the nodes detect the failure. Under PC, the minority answers at ONE
only during that time. Under PA, a partition lowers the median at QUORUM and ALL, because calls stop waiting for the
unreachable replicas.

- **network**: the partition separates n1 (minority) from n2 and n3 (majority). Each side's clients have their own row.
- **answered**: the percentage of calls that succeeded. Rejected calls and unknown outcomes count as unanswered.
- **stale reads**: reads that missed a newer write, acknowledged on either side before the read began.
  **warned** is the share of them whose receipts had [\`mayDiverge\`](../policies.md#the-maydiverge-warning).
- **stalest**: the longest time from such an acknowledgement to the start of the stale read.
- **lost after heal**: keys whose last acknowledged write on this side was gone once the replicas had converged.
  **listed** counts those recorded in the conflict ledger. Of overlapping writes, the last is the one that the side held
  just before the heal.
- **claimed**: the guarantee in the receipts.
- **held**: whether all checkers passed (linearizability, sessions, lost and duplicate writes, receipts, convergence).
  **this side only** means that they passed, but that this side missed the other side's writes or lost its own.
  For weaker guarantees, the column also shows whether the results were linearizable anyway.

## Results

Written by \`${command}\`.

${summaryOf(matrix)}

${machineText(matrix)}

${tableOf(matrix)}
## Comparison with Cassandra

\`npm run pacelc -- --engine cassandra\` measures both stores under PC/EC and PA/EL.
The stores run the same workload, one at a time. Each Cassandra 5 node has a 512 MB heap and syncs
writes before acknowledging them. Under PC/EC, Cassandra uses Paxos for writes at QUORUM and ALL and for reads at QUORUM.

- Cassandra has no conflict ledger, so its lost writes are never **listed**.
- Cassandra marks an unresponsive node as down after about 20 s. Until then, requests that need that node wait. Under
  PC/EC, so do some contended requests on the majority side.
- Cassandra serves ONE on both sides of a partition under either policy. Under PC, Fulcrum's minority refuses it.
- Cassandra refuses a level that it cannot meet, even under PA/EL. Fulcrum then answers with a degraded receipt.
`;
}
