/** Formats the results of the slow node benchmark. */
import { alignedTable, type Column } from '../text/aligned-table.js';
import { errorCounts, machineLine, milliseconds, thousands } from '../text/number-format.js';
import { SETTLE_MS, subjectOf, type SlowNode, type SlowNodeRow } from './slow-node.js';

const latency = (ms: number | undefined): string => (ms === undefined ? '-' : milliseconds(ms));

const COLUMNS: readonly (readonly [column: Column, cell: (row: SlowNodeRow) => string])[] = [
  [['Fault', false], (row) => row.fault],
  [['Store', false], subjectOf],
  [['p50 ms', true], (row) => latency(row.latencyMs?.p50)],
  [['p99 ms', true], (row) => latency(row.latencyMs?.p99)],
  [['Max ms', true], (row) => latency(row.latencyMs?.max)],
  [['Failed', true], (row) => `${thousands(row.failed)} of ${thousands(row.calls)}`],
  [['Errors', false], (row) => errorCounts(row.errors).join(', ') || 'none'],
];

export function slowNodeLines({ machine, rate, seconds, etcd, rows, skipped, failures }: SlowNode): string[] {
  return [
    machineLine(machine),
    '',
    ...alignedTable(
      COLUMNS.map(([column]) => column),
      rows.map((row) => COLUMNS.map(([, cell]) => cell(row))),
    ),
    '',
    `- Each step offered ${thousands(rate)} calls per second for ${seconds} s. The latencies cover the calls that succeeded.`,
    `- A node is killed or frozen during its step. The other faults begin ${SETTLE_MS / 1_000} s before it, and Errors includes that time.`,
    ...(etcd === undefined
      ? []
      : [
          `- etcd is version ${etcd.version}, with an election timeout of ${thousands(etcd.electionMs)} ms. ` +
            'Its Go client calls only the leader, and repeats gets and puts when they fail or the leader changes.',
        ]),
    ...skipped.map((reason) => `- SKIPPED: ${reason}`),
    ...failures.map((reason) => `- FAILED: ${reason}`),
  ];
}
