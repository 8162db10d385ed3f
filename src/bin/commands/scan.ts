import { once } from 'node:events';
import type { Command } from 'commander';
import { PAGE_ITEMS, PAGE_ITEMS_MAX, PAGE_OFFSET_MAX } from '../../core/defaults.js';
import { invalidArgument } from '../../core/errors.js';
import { toJson } from '../../core/json-value.js';
import type { Client, Page, PageOptions, ScanItem } from '../../index.js';
import { addClient, wholeNumber, type ClientFlags } from '../arguments.js';
import { withClient } from '../cluster/with-connection.js';
import { formatLine } from '../ndjson.js';
import { example, perform } from '../program.js';
import type { Output } from '../terminal/output.js';
import { truncateLine } from '../terminal/terminal-text.js';

/** Upper bound for `--limit`, because all items are buffered in memory before printing. */
const ITEMS_MAX = 100_000;
/** Fallback width if the terminal does not report one. */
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
  addClient(command.argument('[prefix]', 'list only keys with this prefix'))
    .option('--keys-only', 'print one key per line, without values')
    .option('--prefix <text>', 'the same as the prefix argument')
    .option('--from <key>', 'start of the key range (inclusive)')
    .option('--to <key>', 'end of the key range (exclusive)')
    .option('--reverse', 'list keys in descending order')
    .option('--limit <number>', 'maximum number of keys to list', wholeNumber(1, ITEMS_MAX), PAGE_ITEMS)
    .option('--cursor <cursor>', 'resume an earlier scan that had the same options')
    .option(
      '--offset <number>',
      'skip this many keys first; skipping a key takes as long as listing it',
      wholeNumber(0, PAGE_OFFSET_MAX),
    )
    .addHelpText(
      'after',
      example(
        'scan user/ --limit 100',
        'scan --prefix user/ --keys-only | wc -l',
        'scan --prefix user/ --limit 100 --cursor AQEAAAAA…',
        'scan --from 2024 --to 2025 --reverse --json',
      ),
    )
    .addHelpText(
      'after',
      '\nThe output is NDJSON that "fulcrum import" reads. Long lines are truncated only on a terminal.',
    )
    .action(perform(scan));
}

async function scan(prefix: string | undefined, flags: ScanOptions, output: Output): Promise<void> {
  const options = { ...flags, prefix: prefix ?? flags.prefix };
  if (flags.prefix !== undefined && flags.prefix !== options.prefix)
    throw invalidArgument('The prefix argument and --prefix differ. Give only one of them.');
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
  output.note(nextCursor === undefined ? `${count}; end of scan` : `${count}; continue with --cursor ${nextCursor}`);
}

function documentOf(item: ScanItem): object {
  return { ...item, value: toJson(item.value) };
}

/** Formats one line per item. On a terminal, lines with values are truncated to its width. */
function linesOf(items: readonly ScanItem[], keysOnly: boolean): string[] {
  const lines = items.map((item) => (keysOnly ? `${item.key}\n` : formatLine(item)));
  const { isTTY, columns } = process.stdout;
  return isTTY && !keysOnly ? lines.map((line) => `${truncateLine(line.trimEnd(), columns || COLUMNS)}\n`) : lines;
}

/** Reads pages until the limit is reached or no cursor is returned. A short page does not end the scan. */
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
