import { once } from 'node:events';
import type { Command } from 'commander';
import { PAGE_ITEMS, PAGE_ITEMS_MAX, PAGE_OFFSET_MAX } from '../../core/defaults.js';
import { toJson } from '../../core/values/json-value.js';
import type { Client, PageOptions, Pagination, ScanItem } from '../../index.js';
import { addClientOptions, integerParser, type ClientFlags } from '../arguments.js';
import { withClient } from '../cluster/with-connection.js';
import { formatLine } from '../ndjson.js';
import { example, commandAction } from '../program.js';
import type { Output } from '../terminal/output.js';
import { printable } from '../terminal/printable.js';
import { displayKey, truncateLine } from '../terminal/terminal-text.js';
import { addKeyRangeOptions, prefixOf, type RangeFlags } from '../range-arguments.js';

/** Upper bound for `--limit`, because all items are buffered in memory before printing. */
const ITEMS_MAX = 100_000;
/** Fallback width if the terminal does not report one. */
const DEFAULT_TERMINAL_WIDTH = 80;

interface ScanOptions extends ClientFlags, RangeFlags {
  readonly reverse?: boolean | undefined;
  readonly limit: number;
  readonly cursor?: string | undefined;
  readonly offset?: number | undefined;
  readonly keysOnly?: boolean | undefined;
}

interface Listing {
  readonly keys: readonly string[];
  /** Empty with `--keys-only`. */
  readonly items: readonly ScanItem[];
  readonly pagination: Pagination;
}

export function setup(command: Command): void {
  addKeyRangeOptions(addClientOptions(command), 'list')
    .option('--keys-only', 'print one key per line, without values')
    .option('--reverse', 'list keys in descending order')
    .option('--limit <number>', 'maximum number of keys to list', integerParser(1, ITEMS_MAX), PAGE_ITEMS)
    .option('--cursor <cursor>', 'resume an earlier scan that had the same options')
    .option(
      '--offset <number>',
      'skip this many keys first; skipping a key takes as long as listing it',
      integerParser(0, PAGE_OFFSET_MAX),
    )
    .addHelpText(
      'after',
      example(
        'scan user/ --limit 100',
        'scan --prefix user/ --keys-only',
        'scan --prefix user/ --limit 100 --cursor AQEAAAAA…',
        'scan --from 2024 --to 2025 --reverse --json',
      ),
    )
    .addHelpText(
      'after',
      '\nThe output is NDJSON that "fulcrum import" reads. Long lines are truncated only on a terminal.',
    )
    .action(commandAction(scan));
}

async function scan(prefix: string | undefined, flags: ScanOptions, output: Output): Promise<void> {
  const options = { ...flags, prefix: prefixOf(prefix, flags) };
  const { keys, items, pagination } = await withClient(options, (client) => readItems(client, options));
  if (output.json) {
    const shown = options.keysOnly === true ? { keys } : { items: items.map(itemToJson) };
    output.result({ ...shown, pagination: { ...pagination, nextCursor: pagination.nextCursor ?? null } });
    return;
  }
  const text = (options.keysOnly === true ? keys.map(keyLine) : linesOf(items)).join('');
  if (!process.stdout.write(text)) await once(process.stdout, 'drain');
  const { nextCursor, level } = pagination;
  const count = `${keys.length} ${keys.length === 1 ? 'item' : 'items'} at ${level}`;
  output.note(nextCursor === undefined ? `${count}; end of scan` : `${count}; continue with --cursor ${nextCursor}`);
}

function itemToJson(item: ScanItem): object {
  return { ...item, value: toJson(item.value) };
}

/** Formats a key as one output line. The key is escaped only on a terminal, or if it contains a line break. */
function keyLine(key: string): string {
  return `${process.stdout.isTTY || /[\n\r]/.test(key) ? displayKey(key) : key}\n`;
}

/** Formats one line per item. On a terminal, lines are truncated to its width. */
function linesOf(items: readonly ScanItem[]): string[] {
  const lines = items.map((item) => printable(formatLine(item)));
  const { isTTY, columns } = process.stdout;
  return isTTY ? lines.map((line) => `${truncateLine(line.trimEnd(), columns || DEFAULT_TERMINAL_WIDTH)}\n`) : lines;
}

/** Reads pages until the limit is reached or no cursor is returned. A short page does not end the scan. */
async function readItems(client: Client, options: ScanOptions): Promise<Listing> {
  const { prefix, from, to, reverse, level, limit } = options;
  const range: PageOptions = { prefix, from, to, reverse, level };
  const keys: string[] = [];
  const items: ScanItem[] = [];
  let begin: PageOptions = { cursor: options.cursor, offset: options.offset };
  for (;;) {
    const next = { ...range, ...begin, limit: Math.min(limit - keys.length, PAGE_ITEMS_MAX) };
    const page = await (options.keysOnly === true ? client.pageKeys(next) : client.page(next));
    if ('items' in page) items.push(...page.items);
    keys.push(...('items' in page ? page.items.map(({ key }) => key) : page.keys));
    const { nextCursor } = page.pagination;
    if (nextCursor === undefined || keys.length === limit) return { keys, items, pagination: page.pagination };
    begin = { cursor: nextCursor };
  }
}
