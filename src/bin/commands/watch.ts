import { once } from 'node:events';
import type { Command } from 'commander';
import { toJson } from '../../core/values/json-value.js';
import type { WatchedChange } from '../../index.js';
import { addClientOptions, type ClientFlags } from '../arguments.js';
import { withClient } from '../cluster/with-connection.js';
import { formatLine } from '../ndjson.js';
import { example, commandAction } from '../program.js';
import { waitForStopSignal } from '../stop-signals.js';
import type { Output } from '../terminal/output.js';
import { print } from '../terminal/printable.js';

interface WatchCommandOptions extends ClientFlags {
  readonly key?: string | undefined;
  readonly snapshot?: boolean | undefined;
  readonly cursor?: string | undefined;
}

export function setup(command: Command): void {
  addClientOptions(command)
    .argument('[prefix]', 'key prefix to watch (default: all keys)')
    .option('--key <key>', 'watch one key instead of a prefix')
    .option('--snapshot', 'print the current values before the changes')
    .option('--cursor <cursor>', 'resume an earlier watch of the same prefix; cursors are valid for three hours')
    .addHelpText(
      'after',
      example('watch user/', 'watch --key user/1', 'watch user/ --snapshot --json', 'watch user/ --cursor WzE2…'),
    )
    .addHelpText(
      'after',
      '\nThe latest value of each key is always delivered; intermediate values may be\nskipped. With --json, each line includes its cursor.',
    )
    .action(commandAction(watch));
}

async function watch(prefix: string | undefined, options: WatchCommandOptions, output: Output): Promise<void> {
  const end = new AbortController();
  void waitForStopSignal().then(() => end.abort());
  let last: string | undefined;
  await withClient(options, async (client) => {
    const { key, snapshot, cursor } = options;
    const watched = client.watch({ key, prefix, snapshot, cursor, signal: end.signal });
    await watched.begun.catch(() => undefined);
    const range = prefix === undefined ? 'every key' : `keys that begin with ${JSON.stringify(prefix)}`;
    output.note(`Watching ${key === undefined ? range : `the key ${JSON.stringify(key)}`}; Ctrl-C ends it`);
    for await (const change of watched) {
      last = change.cursor;
      if (!print(process.stdout, lineOf(change, output))) await once(process.stdout, 'drain');
    }
  });
  if (last !== undefined) output.note(`Continue with --cursor ${last}`);
}

function lineOf(change: WatchedChange, { json, style }: Output): string {
  const { key, value, deleted } = change;
  if (json) return `${JSON.stringify({ ...change, value: deleted ? undefined : toJson(value) })}\n`;
  return deleted ? `${style.dim(JSON.stringify({ key, deleted }))}\n` : formatLine({ key, value });
}
