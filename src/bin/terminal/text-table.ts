import { relative } from 'node:path';
import Table from 'cli-table3';
import type { Style } from './output.js';
import { cellText } from './printable.js';

/** Formats a borderless table with aligned columns. */
export function textTable(head: readonly string[], rows: readonly (readonly string[])[], style: Style): string {
  const blank = ['top', 'top-mid', 'top-left', 'top-right', 'bottom', 'bottom-mid', 'bottom-left', 'bottom-right'];
  const inner = ['left', 'left-mid', 'mid', 'mid-mid', 'right', 'right-mid'];
  const chars = Object.fromEntries([...blank, ...inner].map((name) => [name, '']));
  const table = new Table({
    chars: { ...chars, middle: '   ' },
    style: { 'padding-left': 0, 'padding-right': 0, head: [], border: [] },
  });
  table.push(...[head.map(style.dim), ...rows].map((row) => row.map(cellText)));
  return table
    .toString()
    .split('\n')
    .map((line) => `  ${line}`.trimEnd())
    .join('\n');
}

/** Returns the path relative to the working directory if it lies inside it; otherwise returns it unchanged. */
export function shortPath(path: string): string {
  const short = relative('', path);
  return short === '' ? '.' : short.length < path.length && !short.startsWith('..') ? short : path;
}
