import type { Command } from 'commander';
import { countUserKeys, readBackup } from '../../../adapters/backup/backup-files.js';
import { readBackupFiles, readFolderManifest } from '../../../adapters/backup/backup-folder.js';
import { MANIFEST_FILE, type Manifest } from '../../../adapters/backup/manifest.js';
import { fromTar } from '../../../adapters/backup/tar.js';
import { invalidArgument } from '../../../core/errors.js';
import { addConnectionOptions, oneOf, parseBytes } from '../../arguments.js';
import { BULK_TIMEOUTS, withClient } from '../../cluster/with-connection.js';
import { example, commandAction } from '../../program.js';
import { EXIT, type ExitCode } from '../../terminal/exit-codes.js';
import type { Output } from '../../terminal/output.js';
import { describeRate, rateOf, startProgress } from '../../terminal/progress.js';
import { takeBackup } from './take-backup.js';
import type { CopyOptions } from './tracked-copy.js';

interface BackupOptions extends CopyOptions {
  readonly verify?: boolean;
}

const HELP_DETAILS = `
A backup contains the users, and every write acknowledged before it started with
its opId. If a node is unreachable, the command warns you, and only writes
acknowledged by a majority are guaranteed. Backing up to the same folder again
writes only the changed parts, and waits for any backup that still writes there.
Requires the admin permission on all keys.
Each transaction is included wholly or not at all. For that, commits may pause
briefly at the end, and a second backup waits for the first.
Use "fulcrum restore" to create a cluster from a backup.`;

export function setup(command: Command): void {
  addConnectionOptions(command.argument('<folder>', 'backup folder, or "-" to stream a tar file'))
    .option('--rate <bytes>', 'maximum bytes read per second, such as 10M', parseBytes)
    .option(
      '--level <level>',
      'consistency level: QUORUM, or ALL to fail if any node is unreachable (default: QUORUM)',
      oneOf(['QUORUM', 'ALL']),
    )
    .option('--no-atomic', 'never write to the cluster or pause commits; may copy only part of a transaction')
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
    .action(commandAction(backup));
}

async function backup(folder: string, options: BackupOptions, output: Output): Promise<ExitCode> {
  if (options.verify === true) return verify(folder, output);
  if (folder === '-' && process.stdout.isTTY) {
    throw invalidArgument(
      'A backup is binary data, and standard output is a terminal. No backup was taken. Redirect the output, or name a folder.',
    );
  }
  const since = performance.now();
  const { manifest, written } = await withClient(
    options,
    (client) => takeBackup(client, folder, options, output),
    BULK_TIMEOUTS,
  );
  const rate = rateOf(manifest.keys, since);
  const { keys, overrides, bytes, parts, begunAt, endedAt, cluster, missing, hasIdempotencyRecords } = manifest;
  const summary = `backed up ${describeRate(keys, rate)}; ${written.parts} of ${parts.length} parts written, ${megabytes(written.bytes)}${describeOverrides(manifest)}`;
  if (folder === '-') output.note(summary);
  else
    output.result(
      {
        folder,
        cluster,
        begunAt,
        endedAt,
        missing,
        hasIdempotencyRecords,
        keys,
        overrides,
        bytes,
        parts: parts.length,
        written,
        ...rate,
      },
      summary,
    );
  warnOfOmissions(manifest, output);
  return EXIT.done;
}

/** Warns of what a backup may lack, because nodes were missing or too old when it was taken. */
export function warnOfOmissions({ missing = [], hasIdempotencyRecords }: Manifest, output: Output): void {
  if (hasIdempotencyRecords !== true)
    output.warning(
      'This backup lacks idempotency records, which need 0.7.0 or later on every node and for the command. ' +
        'After a restore, a call that is repeated with its opId is applied again.',
    );
  if (missing.length === 0) return;
  output.warning(
    `This backup was taken without ${missing.join(', ')}. It has every write that a majority acknowledged, ` +
      'but no degraded write or write at ONE that reached only the missing nodes.',
  );
}

async function verify(folder: string, output: Output): Promise<ExitCode> {
  const since = performance.now();
  const total = folder === '-' ? undefined : entryCount(await requireManifest(folder));
  const progress = startProgress(`verify ${folder}`, total, 'keys');
  let keys = 0;
  try {
    const files = folder === '-' ? fromTar(process.stdin) : readBackupFiles(folder);
    const { manifest, problems } = await readBackup(files, async (entries) =>
      progress.update((keys += countUserKeys(entries))),
    );
    progress.stop();
    const { cluster, begunAt, missing, overrides, bytes, parts } = manifest;
    const what = `${manifest.keys.toLocaleString('en-US')} keys of cluster ${cluster}, ${parts.length} parts, ${megabytes(bytes)}, started ${begunAt}${describeOverrides(manifest)}`;
    const verdict = problems.length === 0 ? `intact: ${what}` : `DAMAGED: ${what}`;
    const document = {
      folder,
      cluster,
      begunAt,
      missing,
      hasIdempotencyRecords: manifest.hasIdempotencyRecords === true,
      keys: manifest.keys,
      overrides,
      bytes,
      parts: parts.length,
      problems,
    };
    output.result({ ...document, ...rateOf(keys, since) }, verdict, ...problems.map((problem) => `  ${problem}`));
    warnOfOmissions(manifest, output);
    return problems.length === 0 ? EXIT.done : EXIT.failed;
  } finally {
    progress.stop();
  }
}

/** Reads the backup's manifest. Throws INVALID_ARGUMENT if the folder has no completed backup. */
export async function requireManifest(folder: string): Promise<Manifest> {
  const manifest = await readFolderManifest(folder);
  if (manifest !== undefined) return manifest;
  throw invalidArgument(`There is no backup in ${folder}, or the backup did not finish: ${MANIFEST_FILE} is missing.`);
}

export function entryCount({ keys, overrides = 0 }: Manifest): number {
  return keys + overrides;
}

export function describeOverrides({ overrides }: Manifest): string {
  return overrides === undefined ? '' : `; with ${overrides.toLocaleString('en-US')} later changes by transactions`;
}

function megabytes(bytes: number): string {
  return `${(bytes / 1_000_000).toFixed(1)} MB`;
}
