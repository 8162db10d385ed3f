/** Summarizes the level table in one line, failures first. The line quotes the cells, so it cannot contradict them. */
import { LEVELS, type Level } from '../../core/level.js';
import type { Figure, LevelFigures, SideFigures } from '../level-table-types.js';

const LIST = new Intl.ListFormat('en-GB');

export function headlineOf(sides: readonly SideFigures[], measuredAt: 'node' | 'client'): string {
  if (sides.length > 1) return partitionHeadline(sides);
  const side = sides[0]!;
  const failing = failingCalls(side);
  if (failing !== '') return `${failing} are failing. ${successHeadline(side)}`;
  const { readLatency: one, stale } = rowAt(side, 'ONE');
  const { readLatency: quorum } = rowAt(side, 'QUORUM');
  if (one.value === undefined) return successHeadline(side);
  const place = one.isEstimate === true ? 'node' : measuredAt;
  const comparison = quorum.value === undefined ? '' : `, against ${quorum.text} at QUORUM`;
  const cost = stale.value === undefined ? 'their staleness is unknown' : `${stale.text} are stale`;
  const evidence = stale.remark === '' ? '' : ` (${stale.remark})`;
  return `Reads at ONE take ${one.text} at the ${place}${comparison}; ${cost}${evidence}.`;
}

/** Names the calls of which some have failed, as the subject of a sentence. Returns '' if there are none. */
function failingCalls({ levels, transactions }: SideFigures): string {
  const hasFailed = ({ success }: { success: Figure }): boolean => isMeasured(success) && success.value !== 1;
  const failing = levels.filter(hasFailed).map(({ level }) => level);
  const subject = LIST.format([
    ...(failing.length > 0 ? [`calls at ${LIST.format(failing)}`] : []),
    ...transactions.filter(hasFailed).map(({ name }) => name),
  ]);
  return subject.charAt(0).toUpperCase() + subject.slice(1);
}

function isMeasured({ value, isEstimate }: Figure): boolean {
  return value !== undefined && isEstimate !== true;
}

function successHeadline({ nodes, levels, transactions }: SideFigures): string {
  if (nodes.length === 0) return 'No node is reporting statistics.';
  const shares = [
    ...levels.filter(({ success }) => isMeasured(success)).map(({ level, success }) => `${success.text} at ${level}`),
    ...transactions.map(({ name, success }) => `${success.text} of ${name}`),
  ];
  if (shares.length === 0) return 'There are no calls to compare. Run your application or the demo load.';
  return `Calls that succeed: ${shares.join(', ')}.`;
}

function partitionHeadline(sides: readonly SideFigures[]): string {
  for (const level of ['QUORUM', 'ONE', 'ALL'] as const) {
    const used = sides.filter((side) => rowAt(side, level).success.value !== undefined);
    const shares = used.map((side) => `${rowAt(side, level).success.text} on side ${side.name}`);
    if (used.length > 0) return `The cluster is partitioned. Calls that succeed at ${level}: ${shares.join(', ')}.`;
  }
  const shares = sides.flatMap((side) =>
    side.transactions.map(({ name, success }) => `${success.text} of ${name} on side ${side.name}`),
  );
  if (shares.length > 0) return `The cluster is partitioned. Calls that succeed: ${shares.join(', ')}.`;
  return 'The cluster is partitioned, and no side is receiving calls.';
}

function rowAt({ levels }: SideFigures, level: Level): LevelFigures {
  return levels[LEVELS.indexOf(level)]!;
}
