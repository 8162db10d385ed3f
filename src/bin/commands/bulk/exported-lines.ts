/** Reads the lines of an export in key order, with each transaction wholly or not at all. */
import type { BackupEntry } from '../../../adapters/backup/part-files.js';
import type { ReadyNodes } from '../../../adapters/backup/ready-nodes.js';
import {
  ENABLED_DURING_COPY,
  TRANSACTIONS_QUESTION,
  UntrackedTransactions,
} from '../../../adapters/backup/slot-marks.js';
import { viewRecord } from '../../../adapters/disk/record-codec.js';
import { ScratchTable } from '../../../adapters/disk/scratch-table.js';
import { MsgpackValueCodec } from '../../../adapters/wire/value-codec.js';
import { undecodableValueError } from '../../../client/results.js';
import { FulcrumError, messageOf } from '../../../core/errors.js';
import { isReservedKey } from '../../../core/idempotency/idempotency-record.js';
import type { Client } from '../../../index.js';
import { locateStore } from '../../cluster/locate-cluster.js';
import { formatLine } from '../../ndjson.js';
import type { Output } from '../../terminal/output.js';
import { startProgress } from '../../terminal/progress.js';
import { nodesOf, TrackedCopy, type CopyOptions } from './tracked-copy.js';

const QUESTION_TIMEOUT_MS = 8_000;
const PROGRESS_KEYS = 100;

const codec = new MsgpackValueCodec();

export async function* exportedLines(
  client: Client,
  title: string,
  options: CopyOptions,
  output: Output,
): AsyncGenerator<string, void> {
  // Another kind of database has no transactions.
  if (!options.atomic || 'url' in (await locateStore(options))) return yield* scannedLines(client, title, options);
  const nodes = await nodesOf(client, options);
  try {
    if (await hasTransactions(nodes)) {
      using lines = new ScratchTable<string>();
      await copyInto(lines, nodes, title, options, output).catch(withRemedy);
      yield* formatEach(`${title}: writing`, lines.entries(), ([, line]) => line);
    } else {
      yield* scannedLines(client, title, options);
      if (await hasTransactions(nodes)) throw new UntrackedTransactions(ENABLED_DURING_COPY);
    }
  } finally {
    nodes.close();
  }
}

function scannedLines(client: Client, title: string, { level = 'QUORUM' }: CopyOptions): AsyncGenerator<string, void> {
  return formatEach(title, client.scan({ level }), formatLine);
}

async function* formatEach<Item>(
  title: string,
  items: AsyncIterable<Item> | Iterable<Item>,
  format: (item: Item) => string,
): AsyncGenerator<string, void> {
  const progress = startProgress(title, undefined, 'keys');
  let keys = 0;
  try {
    for await (const item of items) {
      if ((keys += 1) % PROGRESS_KEYS === 0) progress.update(keys);
      yield format(item);
    }
  } finally {
    progress.stop();
  }
}

async function hasTransactions(nodes: ReadyNodes): Promise<boolean> {
  const answer = nodes.askAny((node) => node.marks(TRANSACTIONS_QUESTION, QUESTION_TIMEOUT_MS));
  return (await answer.catch(withRemedy)).isEnabled;
}

/** No line is final before the end, because a transaction may still change its key. */
async function copyInto(
  lines: ScratchTable<string>,
  nodes: ReadyNodes,
  title: string,
  options: CopyOptions,
  output: Output,
): Promise<void> {
  await using copy = new TrackedCopy(nodes, options);
  await copy.begin(output);
  for (const pages of [copy.read(title, copy.reader.userKeys()), copy.overrides(title)])
    for await (const entries of pages)
      for (const entry of entries) {
        if (entry.record.length === 0) lines.delete(entry.key);
        else if (!isReservedKey(entry.key)) lines.set(entry.key, lineOf(entry));
      }
}

function lineOf({ key, record }: BackupEntry): string {
  const { value: bytes, encoding, expiresAt } = viewRecord(record).state!;
  let value: unknown;
  try {
    value = codec.decode(bytes!, encoding);
  } catch (cause) {
    throw undecodableValueError(key, cause);
  }
  return formatLine({ key, value, expiresAtMs: expiresAt === 0 ? undefined : Math.ceil(expiresAt / 1_000) });
}

/** Names the option that needs neither the permission nor a connection to every replica. */
function withRemedy(error: unknown): never {
  const isAvoidable = error instanceof FulcrumError && ['PERMISSION_DENIED', 'UNAVAILABLE'].includes(error.code);
  if (!isAvoidable || error.message.includes('--no-atomic')) throw error;
  const message =
    `The export could not track transactions: ${messageOf(error).replace(/\.$/, '')}. ` +
    'Add --no-atomic to export the keys that you may read, possibly with only part of a transaction.';
  throw new FulcrumError({ ...error.toJSON(), message }, { cause: error });
}
