/** The quantities that are counted, and their headings in docs/internals/costs.md. */
export const HEADINGS = {
  roundTrips: 'Round trips',
  sdkMessages: 'SDK messages',
  sdkBytes: 'SDK bytes',
  peerMessages: 'Peer messages',
  peerBytes: 'Peer bytes',
  logEntries: 'Log entries',
  logBytes: 'Log bytes',
  syncs: 'Syncs',
  levelReads: 'LevelDB reads',
  levelWrites: 'LevelDB writes',
  levelBytes: 'LevelDB bytes',
  valueFileBytes: 'Value file bytes',
} as const;

export type Column = keyof typeof HEADINGS;
export type Counts = Record<Column, number>;

export const COLUMNS = Object.keys(HEADINGS) as Column[];

export function countsOf(count: (column: Column, index: number) => number): Counts {
  return Object.fromEntries(COLUMNS.map((column, index) => [column, count(column, index)])) as Counts;
}
