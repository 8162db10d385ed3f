import { pipeline } from 'node:stream/promises';
import type { Command } from 'commander';
import { backupOf, readBackup } from '../../../adapters/backup/backup-files.js';
import { filesIn, manifestIn, saveBackup } from '../../../adapters/backup/backup-folder.js';
import { MANIFEST_FILE, unpackManifest, type Manifest } from '../../../adapters/backup/manifest.js';
import type { BackupEntry, BackupFile } from '../../../adapters/backup/parts.js';
import { RateLimit } from '../../../adapters/backup/rate-limit.js';
import { RecordReader } from '../../../adapters/backup/record-reader.js';
import { fromTar, toTar } from '../../../adapters/backup/tar.js';
import { AdminClient } from '../../../adapters/grpc/admin/admin-client.js';
import { MsgpackValueCodec } from '../../../adapters/wire/value-codec.js';
import { FulcrumError, invalidArgument } from '../../../core/errors.js';
import { USERS_KEY } from '../../../core/rights.js';
import type { Client } from '../../../index.js';
import { addNodes, oneOf, parseBytes, type NodesOptions } from '../../arguments.js';
import { BULK_TIMEOUTS, withClient } from '../../cluster/connected.js';
import { locateNodes } from '../../cluster/located-cluster.js';
import { example, perform } from '../../program.js';
import { EXIT, type ExitCode } from '../../terminal/exit-codes.js';
import type { Output } from '../../terminal/output.js';
import { describeRate, rateOf, startProgress, type Progress } from '../../terminal/progress.js';

interface BackupOptions extends NodesOptions {
  /** Bytes a second. */
  readonly rate?: number;
  readonly level?: 'QUORUM' | 'ALL';
  readonly verify?: boolean;
}

/** How long a node may list its keys after the others: it may have the only copy of a write at ONE. */
const STRAGGLER_GRACE_MS = 5_000;

const WHAT = `
Every write that was acknowledged before it began is in it, and the users. Where a node is down or cut off, that holds
for what a majority acknowledged, and a warning names the node. Into the same folder again, only what has changed is
written. Needs the right admin on every key. "fulcrum restore" makes a new cluster of it.`;

export function setup(command: Command): void {
  addNodes(command.argument('<folder>', 'where the backup is kept; "-": standard output, as a tar file'))
    .option('--rate <bytes>', 'read at most so much a second, such as 10M', parseBytes)
    .option('--level <level>', 'ALL: fail rather than go on without a node (default: QUORUM)', oneOf(['QUORUM', 'ALL']))
    .option('--verify', 'read back what is there, every byte of it, and name the files that are damaged or missing')
    .addHelpText('after', WHAT)
    .addHelpText(
      'after',
      example(
        'backup backups/shop',
        'backup backups/shop --verify',
        'backup - --rate 10M | ssh vault "cat > shop.tar"',
      ),
    )
    .action(perform(backup));
}

async function backup(folder: string, options: BackupOptions, output: Output): Promise<ExitCode> {
  if (options.verify === true) return verify(folder, output);
  const since = performance.now();
  const progress = startProgress(`backup ${folder}`, undefined, 'keys');
  try {
    const { manifest, written } = await withClient(
      options,
      (client) => save(client, folder, options, progress),
      BULK_TIMEOUTS,
    );
    progress.stop();
    const rate = rateOf(manifest.keys, since);
    const { keys, bytes, parts, begunAt, endedAt, cluster, missing } = manifest;
    const summary = `backed up ${describeRate(keys, rate)}; ${written.parts} of ${parts.length} parts written, ${megabytes(written.bytes)}`;
    if (folder === '-') output.note(summary);
    else
      output.result(
        { folder, cluster, begunAt, endedAt, missing, keys, bytes, parts: parts.length, written, ...rate },
        summary,
      );
    warnOfMissing(manifest, output);
    return EXIT.done;
  } finally {
    progress.stop();
  }
}

interface Saved {
  readonly manifest: Manifest;
  readonly written: { readonly parts: number; readonly bytes: number };
}

async function save(client: Client, to: string, options: BackupOptions, progress: Progress): Promise<Saved> {
  const cluster = client.cluster.name;
  // One that is damaged is written anew.
  const before = to === '-' ? undefined : await manifestIn(to).catch(() => undefined);
  if (before !== undefined && before.cluster !== cluster) {
    const message = `${to} holds a backup of cluster ${before.cluster}, and this is ${cluster}. Nothing was changed. Choose another folder.`;
    throw invalidArgument(message);
  }
  const { nodes: _, ...credentials } = await locateNodes(options);
  const addresses = client.cluster.nodes.map(({ address }) => address);
  const missing = new Set<string>();
  const onMissing = (node: string): void => void missing.add(node);
  const reader = new RecordReader(
    addresses,
    (one) => new AdminClient(one, new MsgpackValueCodec(), credentials),
    onMissing,
  );
  try {
    const listing = client.listKeys({ graceMs: STRAGGLER_GRACE_MS, onMissing });
    const read = entriesOf(listing, reader, new RateLimit(options.rate), progress);
    const entries = options.level === 'ALL' ? fromAllNodes(read, missing) : read;
    const noted = new NotedFiles(backupOf({ cluster, entries, clock: () => reader.clock, missing }));
    if (to === '-') await pipeline(toTar(noted.files()), process.stdout, { end: false });
    const written = to === '-' ? undefined : await saveBackup(to, noted.files());
    const manifest = noted.manifest!;
    return { manifest, written: written ?? { parts: manifest.parts.length, bytes: manifest.bytes } };
  } finally {
    reader.close();
  }
}

/** Remembers the manifest of what goes by. */
class NotedFiles {
  manifest: Manifest | undefined;

  constructor(private readonly from: AsyncIterable<BackupFile>) {}

  async *files(): AsyncGenerator<BackupFile> {
    for await (const file of this.from) {
      if (file.name === MANIFEST_FILE) this.manifest = unpackManifest(file.bytes);
      yield file;
    }
  }
}

/** The users, and every key and what is under it, a page at a time. While one is written, the next is read. */
async function* entriesOf(
  listing: AsyncIterable<readonly string[]>,
  reader: RecordReader,
  limit: RateLimit,
  progress: Progress,
): AsyncGenerator<readonly BackupEntry[]> {
  let keys = 0;
  const readAhead = (some: readonly string[]): Promise<readonly BackupEntry[]> => {
    const entries = reader.read(some);
    // Where the listing fails first, nobody waits for this any more.
    entries.catch(() => undefined);
    return entries;
  };
  let reading = readAhead([USERS_KEY]);
  const page = async (): Promise<readonly BackupEntry[]> => {
    const entries = await reading;
    await limit.admit(entries);
    return entries;
  };
  for await (const listed of listing) {
    yield await page();
    reading = readAhead(listed);
    progress.update((keys += listed.length));
  }
  yield await page();
}

/** Throws UNAVAILABLE as soon as a node is missing, and so before the backup that is there is replaced. */
async function* fromAllNodes<Page>(pages: AsyncIterable<Page>, nodes: ReadonlySet<string>): AsyncGenerator<Page> {
  for await (const page of pages) {
    if (nodes.size > 0) {
      const missing = [...nodes].sort();
      const message =
        `A backup at ALL cannot do without ${missing.join(', ')}. The backup before is as it was. Try again when all ` +
        'nodes take part, or leave --level out to get what a majority has.';
      throw new FulcrumError({ code: 'UNAVAILABLE', message, definite: true, retryable: true, missing });
    }
    yield page;
  }
}

/** Says what a backup may lack, whenever it is made or read. */
export function warnOfMissing({ missing = [] }: Manifest, output: Output): void {
  if (missing.length === 0) return;
  output.warning(
    `Keys of this backup were read without ${missing.join(', ')}. It has every write that a majority acknowledged; ` +
      'a write at ONE, or a degraded one, that had reached no other node is not in it.',
  );
}

async function verify(folder: string, output: Output): Promise<ExitCode> {
  const since = performance.now();
  const total = folder === '-' ? undefined : (await manifestThere(folder)).keys;
  const progress = startProgress(`verify ${folder}`, total, 'keys');
  let keys = 0;
  try {
    const files = folder === '-' ? fromTar(process.stdin) : filesIn(folder);
    const { manifest, problems } = await readBackup(files, async (entries) =>
      progress.update((keys += entries.length)),
    );
    progress.stop();
    const { cluster, begunAt, missing, bytes, parts } = manifest;
    const what = `${manifest.keys.toLocaleString('en-US')} keys of cluster ${cluster}, ${parts.length} parts, ${megabytes(bytes)}, begun ${begunAt}`;
    const verdict = problems.length === 0 ? `whole: ${what}` : `DAMAGED: ${what}`;
    const document = { folder, cluster, begunAt, missing, keys: manifest.keys, bytes, parts: parts.length, problems };
    output.result({ ...document, ...rateOf(keys, since) }, verdict, ...problems.map((problem) => `  ${problem}`));
    warnOfMissing(manifest, output);
    return problems.length === 0 ? EXIT.done : EXIT.failed;
  } finally {
    progress.stop();
  }
}

/** Throws INVALID_ARGUMENT where there is no whole backup. */
export async function manifestThere(folder: string): Promise<Manifest> {
  const manifest = await manifestIn(folder);
  if (manifest !== undefined) return manifest;
  throw invalidArgument(`There is no backup in ${folder}, or none that came to its end: ${MANIFEST_FILE} is missing.`);
}

function megabytes(bytes: number): string {
  return `${(bytes / 1_000_000).toFixed(1)} MB`;
}
