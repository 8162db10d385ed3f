/** Copies a running cluster to a backup folder or to standard output. */
import { setTimeout as sleep } from 'node:timers/promises';
import { generateBackupFiles } from '../../../adapters/backup/backup-files.js';
import { readFolderManifest, saveBackup } from '../../../adapters/backup/backup-folder.js';
import { readIdentity, relationTo } from '../../../adapters/backup/backup-owner.js';
import { ballotPages } from '../../../adapters/backup/key-listing.js';
import { readBackupEntries } from '../../../adapters/backup/entry-prefetch.js';
import { MANIFEST_FILE, unpackManifest, type Manifest } from '../../../adapters/backup/manifest.js';
import type { BackupEntry, BackupFile } from '../../../adapters/backup/part-files.js';
import { RateLimit } from '../../../adapters/backup/rate-limit.js';
import { ReadyNodes } from '../../../adapters/backup/ready-nodes.js';
import { RecordReader } from '../../../adapters/backup/record-reader.js';
import { SlotMarks, UntrackedTransactions } from '../../../adapters/backup/slot-marks.js';
import { toTar } from '../../../adapters/backup/tar.js';
import { TransactionTracker } from '../../../adapters/backup/transaction-tracker.js';
import { AdminClient } from '../../../adapters/grpc/admin/admin-client.js';
import { systemClock } from '../../../adapters/system/system-clock.js';
import { CodecError } from '../../../adapters/wire/codec-error.js';
import { MsgpackValueCodec } from '../../../adapters/wire/value-codec.js';
import { FulcrumError, invalidArgument, messageOf, permanentRefusal } from '../../../core/errors.js';
import { MARK_LIFETIME_MS } from '../../../core/transaction/slot.js';
import type { Client } from '../../../index.js';
import { BALLOTS_GRACE_MS } from '../../../ports/admin.js';
import type { NodesOptions } from '../../arguments.js';
import { locateNodes } from '../../cluster/locate-cluster.js';
import { STOP_SIGNALS } from '../../stop-signals.js';
import type { Output } from '../../terminal/output.js';
import { startProgress, type Progress } from '../../terminal/progress.js';
import { writeToStandardOutput } from '../../terminal/standard-output.js';
import { withFolderLock } from './with-folder-lock.js';

export interface TakeBackupOptions extends NodesOptions {
  /** Read rate limit in bytes per second. */
  readonly rate?: number;
  readonly level?: 'QUORUM' | 'ALL';
  /** Whether to include each transaction wholly or not at all. */
  readonly atomic: boolean;
}

/** Maximum number of times that a backup to a folder restarts after losing track of concurrent transactions. */
const RESTARTS_MAX = 2;
/** Time limit for an interrupted backup to remove its backup-in-progress marks from the cluster. */
const CLEANUP_TIMEOUT_MS = 2_000;

type BackupPages = AsyncIterable<readonly BackupEntry[]>;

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
  options: TakeBackupOptions,
  output: Output,
): Promise<SavedBackup> {
  const { nodes: given, ...credentials } = await locateNodes(options);
  const addresses = client.cluster.nodes.map(({ address }) => address);
  const nodes = new ReadyNodes(addresses, (one) => new AdminClient(one, new MsgpackValueCodec(), credentials), given);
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
  options: TakeBackupOptions,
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

async function save(
  { client, nodes }: Source,
  to: string,
  options: TakeBackupOptions,
  output: Output,
): Promise<SavedBackup> {
  const identity = await readIdentity(new RecordReader(nodes), options.atomic);
  const missing = new Set<string>();
  const onMissing = (node: string): void => void missing.add(node);
  const reader = new RecordReader(nodes, onMissing);
  const tracker = new TransactionTracker({
    marks: new SlotMarks(nodes),
    clock: systemClock,
    read: (keys) => reader.read(keys),
  });
  const step = (title: string, pages: BackupPages): BackupPages =>
    withProgress(title, options.level === 'ALL' ? requireAllNodes(pages, missing) : pages);
  const stopListening = endOnSignal(tracker);
  try {
    if (options.atomic) await beginTracking(tracker, output);
    const limit = new RateLimit(options.rate);
    const listing = ballotPages({
      nodes,
      listKeys: (from) => client.listKeys({ from, graceMs: BALLOTS_GRACE_MS, onMissing }),
      onMissing,
    });
    const entries = step(`backup ${to}`, tracker.guard(throttlePages(readBackupEntries(listing, reader), limit)));
    const overrides = options.atomic
      ? step(`backup ${to}: changes by transactions`, tracker.overrides(limit))
      : undefined;
    const cluster = client.cluster.name;
    const files = generateBackupFiles({ cluster, identity, entries, overrides, clock: () => reader.clock, missing });
    const capture = new ManifestCapture(requireSameCluster(files, nodes, identity));
    if (to === '-') await writeToStandardOutput(toTar(capture.files()));
    const written = to === '-' ? undefined : await saveBackup(to, capture.files());
    const manifest = capture.manifest!;
    return { manifest, written: written ?? { parts: manifest.parts.length, bytes: manifest.bytes } };
  } finally {
    await tracker.end();
    stopListening();
  }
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

async function beginTracking(tracker: TransactionTracker, output: Output): Promise<void> {
  let progress: Progress | undefined;
  const onWait = (waitedMs: number): void => {
    if (progress === undefined)
      output.note(
        `Waiting for another backup of this cluster. If it was killed, this takes up to ${MARK_LIFETIME_MS / 1_000} s.`,
      );
    progress ??= startProgress('waiting', undefined, 's', 1_000);
    progress.update(waitedMs);
  };
  await tracker.begin(onWait).finally(() => progress?.stop());
}

/**
 * Installs signal handlers that remove the backup-in-progress marks before the process exits, so that the next backup
 * need not wait for the marks to expire. Returns a function that removes the handlers.
 */
function endOnSignal(tracker: TransactionTracker): () => void {
  const stopListening = (): void => {
    for (const signal of STOP_SIGNALS) process.off(signal, onSignal);
  };
  const onSignal = (signal: NodeJS.Signals): void => {
    stopListening();
    void Promise.race([tracker.end(), sleep(CLEANUP_TIMEOUT_MS)]).then(() =>
      process.removeAllListeners(signal).kill(process.pid, signal),
    );
  };
  for (const signal of STOP_SIGNALS) process.on(signal, onSignal);
  return stopListening;
}

async function* withProgress(title: string, pages: BackupPages): BackupPages {
  const progress = startProgress(title, undefined, 'keys');
  let keys = 0;
  try {
    for await (const page of pages) {
      progress.update((keys += page.length));
      yield page;
    }
  } finally {
    progress.stop();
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

async function* throttlePages(pages: BackupPages, limit: RateLimit): BackupPages {
  for await (const page of pages) {
    await limit.admit(page);
    yield page;
  }
}

/** Passes batches through, but throws UNAVAILABLE once any node is unreachable, so that the previous backup is kept. */
async function* requireAllNodes<Page>(pages: AsyncIterable<Page>, nodes: ReadonlySet<string>): AsyncGenerator<Page> {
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
