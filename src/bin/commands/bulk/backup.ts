import { pipeline } from 'node:stream/promises';
import type { Command } from 'commander';
import { backupOf, readBackup } from '../../../adapters/backup/backup-files.js';
import { filesIn, manifestIn, saveBackup } from '../../../adapters/backup/backup-folder.js';
import { MANIFEST_FILE, unpackManifest, type Manifest } from '../../../adapters/backup/manifest.js';
import type { BackupEntry, BackupFile } from '../../../adapters/backup/part-files.js';
import { RateLimit } from '../../../adapters/backup/rate-limit.js';
import { RecordReader } from '../../../adapters/backup/record-reader.js';
import { fromTar, toTar } from '../../../adapters/backup/tar.js';
import { AdminClient } from '../../../adapters/grpc/admin/admin-client.js';
import { MsgpackValueCodec } from '../../../adapters/wire/value-codec.js';
import { FulcrumError, invalidArgument } from '../../../core/errors.js';
import { USERS_KEY } from '../../../core/permissions.js';
import type { Client } from '../../../index.js';
import { addNodes, oneOf, parseBytes, type NodesOptions } from '../../arguments.js';
import { BULK_TIMEOUTS, withClient } from '../../cluster/with-connection.js';
import { locateNodes } from '../../cluster/locate-cluster.js';
import { example, perform } from '../../program.js';
import { EXIT, type ExitCode } from '../../terminal/exit-codes.js';
import type { Output } from '../../terminal/output.js';
import { describeRate, rateOf, startProgress, type Progress } from '../../terminal/progress.js';

interface BackupOptions extends NodesOptions {
  /** Read rate limit in bytes per second. */
  readonly rate?: number;
  readonly level?: 'QUORUM' | 'ALL';
  readonly verify?: boolean;
}

/**
 * How long a backup waits for a slow node to list its keys. That node may hold the only copy of a write at level ONE.
 */
const STRAGGLER_GRACE_MS = 5_000;

const HELP_DETAILS = `
A backup contains the users and every write acknowledged before it started. If a
node is unreachable, the command warns you, and only writes acknowledged by a
majority are guaranteed. Backing up to the same folder again writes only the
changed parts. Requires the admin permission on all keys.
Use "fulcrum restore" to create a cluster from a backup.`;

export function setup(command: Command): void {
  addNodes(command.argument('<folder>', 'backup folder, or "-" to stream a tar file'))
    .option('--rate <bytes>', 'maximum bytes read per second, such as 10M', parseBytes)
    .option(
      '--level <level>',
      'consistency level: QUORUM, or ALL to fail if any node is unreachable (default: QUORUM)',
      oneOf(['QUORUM', 'ALL']),
    )
    .option('--verify', 'check an existing backup and list its damaged or missing files')
    .addHelpText('after', HELP_DETAILS)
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
  // Ignore a corrupt manifest: the new backup overwrites it.
  const before = to === '-' ? undefined : await manifestIn(to).catch(() => undefined);
  if (before !== undefined && before.cluster !== cluster) {
    const message = `${to} holds a backup of cluster ${before.cluster}, not of ${cluster}. Nothing was changed. Choose another folder.`;
    throw invalidArgument(message);
  }
  const { nodes: given, ...credentials } = await locateNodes(options);
  const addresses = client.cluster.nodes.map(({ address }) => address);
  const missing = new Set<string>();
  const onMissing = (node: string): void => void missing.add(node);
  const reader = new RecordReader(
    addresses,
    (one) => new AdminClient(one, new MsgpackValueCodec(), credentials),
    onMissing,
    given,
  );
  try {
    const listing = client.listKeys({ graceMs: STRAGGLER_GRACE_MS, onMissing });
    const read = entriesOf(listing, reader, new RateLimit(options.rate), progress);
    const entries = options.level === 'ALL' ? fromAllNodes(read, missing) : read;
    const capture = new ManifestCapture(backupOf({ cluster, entries, clock: () => reader.clock, missing }));
    if (to === '-') await pipeline(toTar(capture.files()), process.stdout, { end: false });
    const written = to === '-' ? undefined : await saveBackup(to, capture.files());
    const manifest = capture.manifest!;
    return { manifest, written: written ?? { parts: manifest.parts.length, bytes: manifest.bytes } };
  } finally {
    reader.close();
  }
}

/** Passes backup files through and captures the manifest. */
class ManifestCapture {
  manifest: Manifest | undefined;

  constructor(private readonly from: AsyncIterable<BackupFile>) {}

  async *files(): AsyncGenerator<BackupFile> {
    for await (const file of this.from) {
      if (file.name === MANIFEST_FILE) this.manifest = unpackManifest(file.bytes);
      yield file;
    }
  }
}

/** Yields the records to back up, in batches: first the user accounts, then every key. Prefetches one batch. */
async function* entriesOf(
  listing: AsyncIterable<readonly string[]>,
  reader: RecordReader,
  limit: RateLimit,
  progress: Progress,
): AsyncGenerator<readonly BackupEntry[]> {
  let keys = 0;
  const readAhead = (some: readonly string[]): Promise<readonly BackupEntry[]> => {
    const entries = reader.read(some);
    // Prevent an unhandled rejection: if listing the keys fails first, this prefetch is never awaited.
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

/** Passes batches through, but throws UNAVAILABLE once any node is unreachable, so that the previous backup is kept. */
async function* fromAllNodes<Page>(pages: AsyncIterable<Page>, nodes: ReadonlySet<string>): AsyncGenerator<Page> {
  for await (const page of pages) {
    if (nodes.size > 0) {
      const missing = [...nodes].sort();
      const message =
        `A backup at ALL needs every node, but could not read from ${missing.join(', ')}. Any previous backup is unchanged. ` +
        'Retry when all nodes are available, or omit --level to back up from a majority.';
      throw new FulcrumError({ code: 'UNAVAILABLE', message, definite: true, retryable: true, missing });
    }
    yield page;
  }
}

/** Warns that a backup may lack some writes if nodes were missing when it was taken. */
export function warnOfMissing({ missing = [] }: Manifest, output: Output): void {
  if (missing.length === 0) return;
  output.warning(
    `This backup was taken without ${missing.join(', ')}. It has every write that a majority acknowledged, ` +
      'but no degraded write or write at ONE that reached only the missing nodes.',
  );
}

async function verify(folder: string, output: Output): Promise<ExitCode> {
  const since = performance.now();
  const total = folder === '-' ? undefined : (await requireManifest(folder)).keys;
  const progress = startProgress(`verify ${folder}`, total, 'keys');
  let keys = 0;
  try {
    const files = folder === '-' ? fromTar(process.stdin) : filesIn(folder);
    const { manifest, problems } = await readBackup(files, async (entries) =>
      progress.update((keys += entries.length)),
    );
    progress.stop();
    const { cluster, begunAt, missing, bytes, parts } = manifest;
    const what = `${manifest.keys.toLocaleString('en-US')} keys of cluster ${cluster}, ${parts.length} parts, ${megabytes(bytes)}, started ${begunAt}`;
    const verdict = problems.length === 0 ? `intact: ${what}` : `DAMAGED: ${what}`;
    const document = { folder, cluster, begunAt, missing, keys: manifest.keys, bytes, parts: parts.length, problems };
    output.result({ ...document, ...rateOf(keys, since) }, verdict, ...problems.map((problem) => `  ${problem}`));
    warnOfMissing(manifest, output);
    return problems.length === 0 ? EXIT.done : EXIT.failed;
  } finally {
    progress.stop();
  }
}

/** Reads the backup's manifest. Throws INVALID_ARGUMENT if the folder has no completed backup. */
export async function requireManifest(folder: string): Promise<Manifest> {
  const manifest = await manifestIn(folder);
  if (manifest !== undefined) return manifest;
  throw invalidArgument(`There is no backup in ${folder}, or the backup did not finish: ${MANIFEST_FILE} is missing.`);
}

function megabytes(bytes: number): string {
  return `${(bytes / 1_000_000).toFixed(1)} MB`;
}
