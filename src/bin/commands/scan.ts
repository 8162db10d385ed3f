import { once } from 'node:events';
import type { Command } from 'commander';
import { PAGE_ITEMS, PAGE_ITEMS_MAX, PAGE_OFFSET_MAX } from '../../core/defaults.js';
import { toJson } from '../../core/json-value.js';
import type { Client, Page, PageOptions, ScanItem } from '../../index.js';
import { addClient, wholeNumber, type ClientFlags } from '../arguments.js';
import { withClient } from '../cluster/connected.js';
import { formatLine } from '../ndjson.js';
import { example, perform } from '../program.js';
import type { Output } from '../terminal/output.js';
import { fitted } from '../terminal/terminal-text.js';

/** Items that are shown at most: they are kept in memory until all are there. */
const ITEMS_MAX = 100_000;
/** Width of a terminal that does not say it. */
const COLUMNS = 80;

interface ScanOptions extends ClientFlags {
  readonly prefix?: string | undefined;
  readonly from?: string | undefined;
  readonly to?: string | undefined;
  readonly reverse?: boolean | undefined;
  readonly limit: number;
  readonly cursor?: string | undefined;
  readonly offset?: number | undefined;
  readonly keysOnly?: boolean | undefined;
}

export function setup(command: Command): void {
  addClient(command)
    .option('--keys-only', 'print each key on a line of its own, without the values')
    .option('--prefix <text>', 'only keys that begin with this')
    .option('--from <key>', 'the least key, itself included')
    .option('--to <key>', 'keys less than this')
    .option('--reverse', 'the greatest key first')
    .option('--limit <number>', 'items at most', wholeNumber(1, ITEMS_MAX), PAGE_ITEMS)
    .option('--cursor <cursor>', 'go on where an earlier scan with the same options ended')
    .option(
      '--offset <number>',
      'leave out this many items; costs as much as listing them',
      wholeNumber(0, PAGE_OFFSET_MAX),
    )
    .addHelpText(
      'after',
      example(
        'scan --prefix user/ --limit 100',
        'scan --prefix user/ --keys-only | wc -l',
        'scan --prefix user/ --limit 100 --cursor AQEAAAAA…',
        'scan --from 2024 --to 2025 --reverse --json',
      ),
    )
    .addHelpText('after', '\nA terminal shows one line of each; a pipe or a file gets them whole.')
    .action(perform(scan));
}

async function scan(options: ScanOptions, output: Output): Promise<void> {
  const { items, pagination } = await withClient(options, (client) => readItems(client, options));
  if (output.json) {
    const shown = options.keysOnly === true ? { keys: items.map(({ key }) => key) } : { items: items.map(documentOf) };
    output.result({ ...shown, pagination: { ...pagination, nextCursor: pagination.nextCursor ?? null } });
    return;
  }
  const text = linesOf(items, options.keysOnly === true).join('');
  if (!process.stdout.write(text)) await once(process.stdout, 'drain');
  const { nextCursor, level } = pagination;
  const count = `${items.length} ${items.length === 1 ? 'item' : 'items'} at ${level}`;
  output.note(
    nextCursor === undefined ? `${count}, and nothing follows` : `${count}; go on with --cursor ${nextCursor}`,
  );
}

function documentOf(item: ScanItem): object {
  return { ...item, value: toJson(item.value) };
}

/** A terminal shows each item in one of its own lines, as far as that goes. */
function linesOf(items: readonly ScanItem[], keysOnly: boolean): string[] {
  const lines = items.map((item) => (keysOnly ? `${item.key}\n` : formatLine(item)));
  const { isTTY, columns } = process.stdout;
  return isTTY && !keysOnly ? lines.map((line) => `${fitted(line.trimEnd(), columns || COLUMNS)}\n`) : lines;
}

/** A short page is not the end: pages are read until there are as many items as were asked for. */
async function readItems(client: Client, options: ScanOptions): Promise<Page> {
  const { prefix, from, to, reverse, level, limit } = options;
  const range: PageOptions = { prefix, from, to, reverse, level };
  const items: ScanItem[] = [];
  let begin: PageOptions = { cursor: options.cursor, offset: options.offset };
  for (;;) {
    const page = await client.page({ ...range, ...begin, limit: Math.min(limit - items.length, PAGE_ITEMS_MAX) });
    items.push(...page.items);
    const { nextCursor } = page.pagination;
    if (nextCursor === undefined || items.length === limit) return { items, pagination: page.pagination };
    begin = { cursor: nextCursor };
  }
}
