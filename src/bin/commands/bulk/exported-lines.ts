/** Reads the lines of an export in key order, with each transaction wholly or not at all. */
import type { BackupEntry } from '../../../adapters/backup/part-files.js';
import type { ReadyNodes } from '../../../adapters/backup/ready-nodes.js';
import {
  ENABLED_DURING_COPY,
  TRANSACTIONS_QUESTION,
  UntrackedTransactions,
} from '../../../adapters/backup/slot-marks.js';
import { viewRecord } from '../../../adapters/disk/record-codec.js';
import { MsgpackValueCodec } from '../../../adapters/wire/value-codec.js';
import { undecodableValueError } from '../../../client/results.js';
import { FulcrumError, messageOf } from '../../../core/errors.js';
import { isReservedKey } from '../../../core/idempotency/idempotency-record.js';
import type { Client } from '../../../index.js';
import { locateStore } from '../../cluster/locate-cluster.js';
import { formatLine } from '../../ndjson.js';
import type { Output } from '../../terminal/output.js';
import { startProgress } from '../../terminal/progress.js';
import { LineTable, type LineChunk } from './line-table.js';
import { nodesOf, TrackedCopy, type CopyOptions } from './tracked-copy.js';

const QUESTION_TIMEOUT_MS = 8_000;
/** Lines are written in chunks of about this many characters. */
const CHUNK_LENGTH = 64 * 1024;

const codec = new MsgpackValueCodec();

/** Yields whole lines in chunks, and passes the number of lines in each to `onLines`. */
export async function* exportedLines(
  client: Client,
  title: string,
  options: CopyOptions,
  output: Output,
  onLines: (count: number) => void,
): AsyncGenerator<string, void> {
  const scan = (): AsyncGenerator<string, void> =>
    counted(title, inChunks(client.scan({ level: options.level ?? 'QUORUM' }), formatLine), onLines);
  // Another kind of database has no transactions.
  if (!options.atomic || 'url' in (await locateStore(options))) return yield* scan();
  const nodes = await nodesOf(client, options);
  try {
    if (await hasTransactions(nodes)) {
      using lines = new LineTable();
      await copyInto(lines, nodes, title, options, output).catch(withRemedy);
      yield* counted(
        `${title}: writing`,
        inChunks(lines.chunks(), ({ text }) => text),
        onLines,
      );
    } else {
      yield* scan();
      if (await hasTransactions(nodes)) throw new UntrackedTransactions(ENABLED_DURING_COPY);
    }
  } finally {
    nodes.close();
  }
}

async function* inChunks<Item extends { readonly key: string }>(
  items: AsyncIterable<Item> | Iterable<Item>,
  format: (item: Item) => string,
): AsyncGenerator<LineChunk, void> {
  let [key, text] = ['', ''];
  for await (const item of items) {
    ({ key } = item);
    if ((text += format(item)).length < CHUNK_LENGTH) continue;
    yield { key, text };
    text = '';
  }
  if (text !== '') yield { key, text };
}

async function* counted(
  title: string,
  chunks: AsyncIterable<LineChunk>,
  onLines: (count: number) => void,
): AsyncGenerator<string, void> {
  const progress = startProgress(title, undefined, 'keys');
  let keys = 0;
  try {
    for await (const { text } of chunks) {
      const count = text.split('\n').length - 1;
      onLines(count);
      progress.update((keys += count));
      yield text;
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
  lines: LineTable,
  nodes: ReadyNodes,
  title: string,
  options: CopyOptions,
  output: Output,
): Promise<void> {
  await using copy = new TrackedCopy(nodes, options);
  await copy.begin(output);
  const isUserKey = ({ key }: BackupEntry): boolean => !isReservedKey(key);
  for await (const entries of copy.read(title, copy.reader.userKeys()))
    for await (const chunk of inChunks(entries.filter(isUserKey), lineOf)) lines.append(chunk);
  for await (const entries of copy.overrides(title))
    for (const entry of entries.filter(isUserKey))
      lines.set(entry.key, entry.record.length === 0 ? undefined : lineOf(entry));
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
