/** Implements `del --prefix` and `del --all`. */
import { invalidArgument, permanentRefusal } from '../../core/errors.js';
import type { Client, DeletePrefixResult } from '../../index.js';
import type { ClientFlags } from '../arguments.js';
import { BULK_TIMEOUTS, withClient } from '../cluster/with-connection.js';
import { waitForStopSignal } from '../stop-signals.js';
import { canConfirm, confirm } from '../terminal/confirm.js';
import type { Output } from '../terminal/output.js';
import { startProgress } from '../terminal/progress.js';
import { displayKey } from '../terminal/terminal-text.js';
import { countKeys } from './count.js';

export interface DelPrefixFlags extends ClientFlags {
  readonly yes?: boolean | undefined;
}

/** An empty prefix deletes every key. */
export async function delPrefix(prefix: string, flags: DelPrefixFlags, output: Output): Promise<void> {
  const { level, yes = false } = flags;
  if (!yes && !canConfirm())
    throw invalidArgument('There is no terminal on which to confirm the deletion. Nothing was deleted. Add --yes.');
  const run = async (client: Client): Promise<DeletePrefixResult> => {
    const total = yes ? undefined : await countKeys(client, { prefix, level });
    if (total === 0) return { deleted: 0 };
    if (total !== undefined) {
      const keys = prefix === '' ? `EVERY key (${total})` : describe(total, prefix);
      if (!(await confirm(`Delete ${keys} from ${JSON.stringify(client.cluster.name)}? This cannot be undone.`)))
        throw permanentRefusal('ABORTED', 'The deletion was not confirmed. Nothing was deleted.');
    }
    return deleteKeys(client, prefix, flags, total);
  };
  const result = await withClient(flags, run, BULK_TIMEOUTS);
  output.result(
    { prefix, ...result },
    `deleted ${describe(result.deleted, prefix)}`,
    ...(result.locks ?? []).map((key) => `left ${displayKey(key)}: it is a lock that is in use`),
    ...(result.changed ?? []).map((key) => `left ${displayKey(key)}: another client keeps writing it`),
  );
}

async function deleteKeys(
  client: Client,
  prefix: string,
  { level }: ClientFlags,
  total?: number,
): Promise<DeletePrefixResult> {
  const stop = new AbortController();
  void waitForStopSignal().then((signal) => stop.abort(new Error(`received ${signal}`)));
  const progress = startProgress('Deleting', total, 'keys');
  try {
    return await client.deletePrefix(prefix, {
      all: true,
      level,
      signal: stop.signal,
      onProgress: ({ deleted }) => progress.update(deleted),
    });
  } finally {
    progress.stop();
  }
}

function describe(count: number, prefix: string): string {
  const keys = `${count.toLocaleString('en-US')} ${count === 1 ? 'key' : 'keys'}`;
  return prefix === '' ? keys : `${keys} with the prefix ${JSON.stringify(prefix)}`;
}
