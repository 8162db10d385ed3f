/** Formats the results of the range read benchmark as Markdown. */
import { PAGE_ITEMS } from '../load/compared-workloads.js';
import type { MemoryUse, ScansResult } from '../measures/scans.js';
import { alignedTable, type Column } from '../text/aligned-table.js';
import { machineLine, micros, milliseconds, share, thousands } from '../text/number-format.js';

const SIZE_COLUMNS = [
  ...['Keys', 'Page p50, ms', 'Page p99, ms', 'Page CPU, µs'],
  ...['Full scan, keys/s', 'Client memory, MiB', 'Node memory, MiB'],
].map((title): Column => [title, true]);

export function scansLines({ machine, warnings, sizes, head }: ScansResult): string[] {
  const [small, large] = sizes;
  const memory = ({ beforeMiB, peakMiB }: MemoryUse): string => `${thousands(beforeMiB)} to ${thousands(peakMiB)}`;
  const sizeRows = sizes.map(({ keys, page, scan }) => [
    ...[thousands(keys), milliseconds(page.p50Ms), milliseconds(page.p99Ms), micros(page.cpuMicros)],
    ...[thousands(keys / scan.seconds), memory(scan.client), memory(scan.node)],
  ]);
  const headRow = (title: string, ms: number): string[] => [title, milliseconds(ms), share(ms / head.freshMs)];
  const behind = `Behind ${thousands(head.deleted)} deleted keys`;
  return [
    ...[machineLine(machine), ...warnings].map((line) => `- ${line}`),
    '',
    ...alignedTable(SIZE_COLUMNS, sizeRows),
    '',
    `A page of ${PAGE_ITEMS} items takes ${share(large.page.p50Ms / small.page.p50Ms)} times as long with ` +
      `${thousands(large.keys)} keys as with ${thousands(small.keys)}.`,
    '',
    ...alignedTable(
      [
        ['First live item', false],
        ['ms', true],
        ['Relative', true],
      ],
      [
        headRow('Fresh prefix', head.freshMs),
        headRow(`${behind}, first scan`, head.firstMs),
        headRow(`${behind}, repeated scans`, head.repeatedMs),
      ],
    ),
  ];
}
