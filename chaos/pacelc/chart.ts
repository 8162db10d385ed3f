/** Renders the PACELC matrix as an SVG bar chart, with one row per policy and level. */
import { escapeHtml } from '../report/page-layout.js';
import { SLOW_LINK_LATENCY_MS } from './matrix-dimensions.js';
import type { Cell } from './evaluate-cell.js';
import { milliseconds, percent } from './tables.js';

interface Series {
  readonly label: string;
  readonly color: string;
  readonly includes: (cell: Cell) => boolean;
}

interface Panel {
  readonly title: string;
  readonly series: readonly Series[];
  readonly value: (cell: Cell) => number | null;
  readonly format: (value: number) => string;
}

const CONNECTED_SERIES: readonly Series[] = [
  { label: 'healthy', color: '#56b4e9', includes: ({ condition }) => condition === 'healthy' },
  { label: `${SLOW_LINK_LATENCY_MS} ms links`, color: '#005a92', includes: ({ condition }) => condition === 'slow' },
];
const PARTITIONED_SERIES: readonly Series[] = [
  { label: 'majority', color: '#e69f00', includes: ({ side }) => side === 'majority' },
  { label: 'minority', color: '#a33c00', includes: ({ side }) => side === 'minority' },
];
const PANELS: readonly Panel[] = [
  { title: 'Median latency', series: CONNECTED_SERIES, value: (cell) => cell.p50Ms, format: milliseconds },
  { title: 'Stale reads', series: CONNECTED_SERIES, value: (cell) => cell.staleShare, format: percent },
  { title: 'Partition: answered', series: PARTITIONED_SERIES, value: (cell) => cell.availability, format: percent },
  { title: 'Partition: stale reads', series: PARTITIONED_SERIES, value: (cell) => cell.staleShare, format: percent },
];

// Sizes in pixels.
const LABELS_WIDTH = 144;
const PANEL_WIDTH = 184;
const BAR_WIDTH_MAX = 120;
const HEADER_HEIGHT = 56;
const ROW_HEIGHT = 38;
const WIDTH = LABELS_WIDTH + PANELS.length * PANEL_WIDTH;

/** Returns the SVG chart of the measurements, which must all come from one store (Fulcrum or Cassandra). */
export function chartOf(cells: readonly Cell[]): string {
  const rows = cells.filter(({ condition }) => condition === 'healthy');
  const height = rowTop(rows.length) + 4;
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${WIDTH}" height="${height}" viewBox="0 0 ${WIDTH} ${height}" font-family="Helvetica, Arial, sans-serif" font-size="12" fill="#1f2328">`,
    '<title>Latency, stale reads and availability by policy and consistency level</title>',
    // The opaque background keeps the text readable on dark pages.
    rect(0, 0, WIDTH, height, '#fff'),
    ...rows.flatMap(rowLabels),
    ...PANELS.flatMap((panel, index) => panelOf(panel, LABELS_WIDTH + index * PANEL_WIDTH, rows, cells)),
    '</svg>\n',
  ].join('\n');
}

function rowLabels({ policy, level }: Cell, index: number, rows: readonly Cell[]): string[] {
  const top = rowTop(index);
  const label = text(72, top + 24, level);
  if (rows[index - 1]?.policy === policy) return [rect(72, top, WIDTH - 84, 1, '#eaeef2'), label];
  return [rect(12, top, WIDTH - 24, 1, '#8c959f'), heading(12, top + 24, policy), label];
}

function panelOf(panel: Panel, left: number, rows: readonly Cell[], cells: readonly Cell[]): string[] {
  const shown = cells.filter((cell) => panel.series.some(({ includes }) => includes(cell)));
  // A full bar is 100 %, or the highest latency.
  const scale = BAR_WIDTH_MAX / Math.max(1, ...shown.map((cell) => panel.value(cell) ?? 0));
  const elements = [heading(left, 24, panel.title)];
  for (const [index, { label, color, includes }] of panel.series.entries()) {
    elements.push(rect(left + index * 72, 35, 10, 10, color), text(left + index * 72 + 14, 44, label));
    for (const cell of cells.filter(includes)) {
      const row = rows.findIndex(({ policy, level }) => policy === cell.policy && level === cell.level);
      const top = rowTop(row) + 7 + index * 14;
      const value = panel.value(cell);
      const width = Math.max(1, Math.round((value ?? 0) * scale));
      const figure = value === null ? 'refused' : panel.format(value);
      elements.push(rect(left, top, width, 11, color), text(left + width + 4, top + 10, figure));
    }
  }
  return elements;
}

function rowTop(index: number): number {
  return HEADER_HEIGHT + index * ROW_HEIGHT;
}

function rect(x: number, y: number, width: number, height: number, color: string): string {
  return `<rect x="${x}" y="${y}" width="${width}" height="${height}" fill="${color}"/>`;
}

function text(x: number, y: number, content: string): string {
  return `<text x="${x}" y="${y}">${escapeHtml(content)}</text>`;
}

function heading(x: number, y: number, content: string): string {
  return `<g font-size="14" font-weight="bold">${text(x, y, content)}</g>`;
}
