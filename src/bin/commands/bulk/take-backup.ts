/** Copies a running cluster to a backup folder or to standard output. */
import { generateBackupFiles } from '../../../adapters/backup/backup-files.js';
import { readFolderManifest, saveBackup } from '../../../adapters/backup/backup-folder.js';
import { readIdentity, relationTo } from '../../../adapters/backup/backup-owner.js';
import { MANIFEST_FILE, unpackManifest, type Manifest } from '../../../adapters/backup/manifest.js';
import type { BackupFile, BackupPages } from '../../../adapters/backup/part-files.js';
import type { ReadyNodes } from '../../../adapters/backup/ready-nodes.js';
import { RecordReader } from '../../../adapters/backup/record-reader.js';
import { UntrackedTransactions } from '../../../adapters/backup/slot-marks.js';
import { toTar } from '../../../adapters/backup/tar.js';
import { CodecError } from '../../../adapters/wire/codec-error.js';
import { invalidArgument, messageOf, permanentRefusal } from '../../../core/errors.js';
import type { Client } from '../../../index.js';
import type { Output } from '../../terminal/output.js';
import { writeToStandardOutput } from '../../terminal/standard-output.js';
import { nodesOf, TrackedCopy, type CopyOptions } from './tracked-copy.js';
import { withFolderLock } from './with-folder-lock.js';

/** Maximum number of times that a backup to a folder restarts after losing track of concurrent transactions. */
const RESTARTS_MAX = 2;

interface Source {
  readonly client: Client;
  readonly nodes: ReadyNodes;
}

interface SavedBackup {
  readonly manifest: Manifest;
  readonly written: { readonly parts: number; readonly bytes: number };
}

/**
 * Returns the manifest of the backup already in the folder, if any. A corrupt manifest counts as none and is later
 * overwritten. Other read errors are thrown, because the folder may hold another cluster's backup.
 */
async function previousBackupIn(folder: string): Promise<Manifest | undefined> {
  try {
    return await readFolderManifest(folder);
  } catch (error) {
    if (error instanceof CodecError) return undefined;
    const message = `The folder ${folder} cannot be read: ${messageOf(error)}. Nothing was changed. Check it, or choose another folder.`;
    throw invalidArgument(message, error);
  }
}

/**
 * Throws INVALID_ARGUMENT unless a backup of this cluster may replace the one in the folder. Returns the name of the
 * backed-up cluster if this one was restored from that backup.
 */
async function requireReplaceable({ client, nodes }: Source, folder: string): Promise<string | undefined> {
  const before = await previousBackupIn(folder);
  if (before === undefined) return undefined;
  const cluster = client.cluster.name;
  const relation = relationTo(before, { cluster, identity: await readIdentity(new RecordReader(nodes), false) });
  if (relation !== 'foreign') return relation === 'restored' ? before.cluster : undefined;
  throw invalidArgument(
    before.cluster === cluster
      ? `${folder} holds a backup of another cluster that is also named ${cluster}, taken at ${before.begunAt}. ` +
          'Nothing was changed. If this cluster has lost its data, restore that backup. Otherwise choose another folder.'
      : `${folder} holds a backup of cluster ${before.cluster}, not of ${cluster}. Nothing was changed. Choose another folder.`,
  );
}

export async function takeBackup(
  client: Client,
  to: string,
  options: CopyOptions,
  output: Output,
): Promise<SavedBackup> {
  const nodes = await nodesOf(client, options);
  const source = { client, nodes };
  try {
    if (to === '-') {
      // The program's own listener exits with 0 if the reader closes the pipe, but part of a backup is of no use.
      process.stdout.removeAllListeners('error');
      return await save(source, to, options, output);
    }
    // The first check spares a refused backup the wait. Only the one under the lock is final.
    await requireReplaceable(source, to);
    return await withFolderLock(to, output, () => saveToFolder(source, to, options, output));
  } finally {
    nodes.close();
  }
}

async function saveToFolder(
  source: Source,
  folder: string,
  options: CopyOptions,
  output: Output,
): Promise<SavedBackup> {
  for (let restarts = 0; ; restarts += 1) {
    const predecessor = await requireReplaceable(source, folder);
    if (predecessor !== undefined)
      output.note(`Replacing the backup of cluster ${predecessor}, from which this cluster was restored.`);
    try {
      return await save(source, folder, options, output);
    } catch (error) {
      if (!(error instanceof UntrackedTransactions) || restarts === RESTARTS_MAX) throw error;
      output.note(`${error.why}. Starting again; unchanged parts are reused.`);
    }
  }
}

async function save({ client, nodes }: Source, to: string, options: CopyOptions, output: Output): Promise<SavedBackup> {
  const identity = await readIdentity(new RecordReader(nodes), options.atomic);
  await using copy = new TrackedCopy(nodes, options);
  await copy.begin(output);
  const { reader } = copy;
  async function* overrides(): BackupPages {
    yield* copy.overrides(`backup ${to}`);
    yield* copy.read(`backup ${to}: idempotency records`, reader.singleKeyRecords());
  }
  const files = generateBackupFiles({
    cluster: client.cluster.name,
    identity,
    entries: copy.read(`backup ${to}`, reader.backupEntries()),
    overrides: overrides(),
    clock: () => reader.clock,
    hasIdempotencyRecords: () => reader.hasIdempotencyRecords,
    missing: reader.missing,
  });
  const capture = new ManifestCapture(requireSameCluster(files, nodes, identity));
  if (to === '-') await writeToStandardOutput(toTar(capture.files()));
  const written = to === '-' ? undefined : await saveBackup(to, capture.files());
  const manifest = capture.manifest!;
  return { manifest, written: written ?? { parts: manifest.parts.length, bytes: manifest.bytes } };
}

/** Withholds the manifest if another cluster has taken over the addresses, because reads are retried across restarts. */
async function* requireSameCluster(
  files: AsyncIterable<BackupFile>,
  nodes: ReadyNodes,
  identity: Manifest['identity'],
): AsyncGenerator<BackupFile> {
  for await (const file of files) {
    const isChecked = file.name === MANIFEST_FILE && identity !== undefined;
    if (isChecked && (await readIdentity(new RecordReader(nodes), false))?.id !== identity.id) {
      const message = 'The cluster lost its data or was replaced during the backup. Any previous backup is unchanged.';
      throw permanentRefusal('UNAVAILABLE', message);
    }
    yield file;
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
