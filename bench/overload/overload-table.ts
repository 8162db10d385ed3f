/** Formats the results of the overload benchmark. */
import { alignedTable, type Column } from '../text/aligned-table.js';
import { errorCounts, machineLine, milliseconds, share, thousands } from '../text/number-format.js';
import type { Overload, OverloadRow } from './overload.js';

const latency = (ms: number | null): string => (ms === null ? '-' : milliseconds(ms));
const failures = (errors: OverloadRow['errors']): string => errorCounts(errors).join(', ') || 'none';

const COLUMNS: readonly (readonly [column: Column, cell: (row: OverloadRow) => string])[] = [
  [['Workload', false], (row) => row.workload],
  [['Store', false], (row) => row.store],
  [['Capacity/s', true], (row) => thousands(row.capacityPerSecond)],
  [['Multiple', true], (row) => String(row.multiple)],
  [['Clients', true], (row) => String(row.clients)],
  [['Processes', true], (row) => String(row.processes)],
  [['Offered', true], (row) => share(row.offeredPerSecond / row.capacityPerSecond)],
  [['Loop', true], (row) => share(row.utilization)],
  [['Goodput', true], (row) => share(row.goodputShare)],
  [['p99 ms', true], (row) => latency(row.p99Ms)],
  [['Light p99 ms', true], (row) => latency(row.light.p99Ms)],
  [['Light failures', false], (row) => failures(row.light.errors)],
  [['Failed after', true], (row) => thousands(row.failedAfter)],
  [['Errors', false], (row) => failures(row.errors)],
];

export function overloadLines({ machine, seconds, etcdVersion, rows, failures: missing }: Overload): string[] {
  return [
    machineLine(machine),
    '',
    ...alignedTable(
      COLUMNS.map(([column]) => column),
      rows.map((row) => COLUMNS.map(([, cell]) => cell(row))),
    ),
    '',
    `- Each overload lasted ${seconds} s. Offered and Goodput are multiples of the capacity.`,
    "- Loop is the event loop utilization of the busiest generator. Near 1, the generator limits the row's figures.",
    '- Failed after counts the failed calls that were due later than one second after the overload ended.',
    ...(etcdVersion === undefined ? [] : [`- etcd is version ${etcdVersion}, with its Go client.`]),
    ...missing.map((reason) => `- FAILED: ${reason}`),
  ];
}
