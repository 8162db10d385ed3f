import { mkdir, readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { Command } from 'commander';
import { MANIFEST_FILE } from '../../../adapters/backup/manifest.js';
import { isPartName } from '../../../adapters/backup/part-files.js';
import { PRIVATE_FOLDER, syncFolder } from '../../../adapters/disk/private-files.js';
import { lockStore } from '../../../adapters/salvage/store-lock.js';
import { FulcrumError, messageOf, permanentRefusal } from '../../../core/errors.js';
import { addJsonOption } from '../../arguments.js';
import { example, commandAction } from '../../program.js';
import { salvageFolders, type SalvageResult } from '../../salvage/salvage-folders.js';
import { LOSS_REPORT_FILE, toReportedRange, LossReport, type ReportedKeyRange } from '../../salvage/loss-report.js';
import {
  checkSources,
  folderInUseError,
  requireEmptyTarget,
  type CheckedSources,
} from '../../salvage/source-folders.js';
import { EXIT, type ExitCode } from '../../terminal/exit-codes.js';
import type { Output } from '../../terminal/output.js';
import { describeRate, rateOf, startProgress } from '../../terminal/progress.js';
import { withFolderLock } from './with-folder-lock.js';

const HELP_DETAILS = `
Reads every readable record of stopped nodes, and writes the newest of each key
to a backup. Name the folders of all nodes, including the intact ones: a key is
safe if enough of its copies are readable. The folders are never changed.
${LOSS_REPORT_FILE} in the backup lists the keys that are lost or may be outdated,
and the key ranges and log positions that could not be read. The exit code is 1
if the backup was written, but some keys may be lost or outdated.
Use "fulcrum restore" to create a cluster from the backup.`;

/** How many ranges and damaged places the command prints. */
const SHOWN_LINES = 10;

type UnreadablePart = Omit<SalvageResult['damage'][number], 'keys'> & { readonly keys: ReportedKeyRange | undefined };

interface Report extends Omit<SalvageResult, 'spans' | 'damage'> {
  readonly ranges: readonly ReportedKeyRange[];
  readonly unreadable: readonly UnreadablePart[];
}

export function setup(command: Command): void {
  addJsonOption(command.argument('<folders...>', 'data folders of stopped nodes, or their damaged-… folders'))
    .requiredOption('--to <folder>', 'new folder for the backup')
    .addHelpText('after', HELP_DETAILS)
    .addHelpText('after', example('salvage .fulcrum/n1 .fulcrum/n2 .fulcrum/n3 --to salvaged'))
    .action(commandAction(salvage));
}

async function salvage(folders: string[], { to }: { readonly to: string }, output: Output): Promise<ExitCode> {
  const since = performance.now();
  const checked = await checkSources(folders, to);
  for (const aside of checked.unnamed)
    output.warning(`${aside} is not included. Name it too, unless its node has recovered since.`);
  const list = new LossReport(join(to, LOSS_REPORT_FILE));
  const report = await withFolderLock(to, output, async () => {
    // Another command may have written a backup since the check.
    await requireEmptyTarget(to);
    return writeBackup(checked, to, list).catch((error: unknown) => removeOutput(to, error));
  });
  const { keys, ranges, unreadable, membership, areUsersInDoubt, areOpIdsInDoubt } = report;
  const missing = membership?.nodes.filter((node) => !checked.sources.some((one) => one.node === node)) ?? [];
  const rate = rateOf(keys, since);
  const isComplete =
    list.counts.lost + list.counts.outdated + ranges.length === 0 && !areUsersInDoubt && !areOpIdsInDoubt;
  const size = membership === undefined ? '' : ` --nodes ${membership.nodes.length} --replicas ${membership.replicas}`;
  const counts = { keys, ...list.counts, usersInDoubt: areUsersInDoubt, opIdsInDoubt: areOpIdsInDoubt };
  output.result(
    { folder: to, cluster: checked.cluster, list: list.file, ...counts, ranges, unreadable, missing, ...rate },
    `salvaged ${describeRate(keys, rate)}, into ${to}`,
    ...section('Could not be read:', unreadable.map(describeUnreadable), unreadable.length),
    ...section('Lost keys:', list.shown.lost.map(quoted), list.counts.lost),
    ...section('Keys that may be outdated or deleted:', list.shown.outdated.map(quoted), list.counts.outdated),
    ...section('Further keys may be lost in these ranges:', ranges.map(describeRange), ranges.length),
    isComplete ? 'No write that a majority acknowledged is lost.' : `The full list is in ${list.file}.`,
    `Create a cluster with: npx fulcrum restore ${to} --cluster restored${size}`,
  );
  if (missing.length > 0) output.warning(`No folder of ${missing.join(', ')} was named. Add any that still exists.`);
  if (areUsersInDoubt)
    output.warning(
      'The users may be lost or outdated. Run "fulcrum user list" on the new cluster before you expose it.',
    );
  if (areOpIdsInDoubt)
    output.warning('Idempotency records may be lost. Check the data before you repeat a call with its opId.');
  return isComplete ? EXIT.done : EXIT.notFound;
}

async function writeBackup({ sources, cluster }: CheckedSources, to: string, list: LossReport): Promise<Report> {
  const scratch = join(to, 'scratch');
  const releases: (() => Promise<void>)[] = [];
  await mkdir(scratch, { recursive: true, mode: PRIVATE_FOLDER });
  try {
    for (const { folder } of sources) {
      const release = await lockStore(join(folder, 'store'), join(scratch, `lock${releases.length}`));
      if (release === 'in use') throw folderInUseError(folder);
      releases.push(release);
    }
    const options = { sources, cluster, to, scratch, onListed: list.addKey, progress: startProgress };
    const { spans, damage, ...rest } = await salvageFolders(options);
    const ranges = spans.map(toReportedRange);
    const unreadable = damage.map((one) => ({ ...one, keys: one.keys && toReportedRange(one.keys) }));
    list.finish(ranges, unreadable);
    await syncFolder(to);
    return { ...rest, ranges, unreadable };
  } finally {
    for (const release of releases) await release();
    await rm(scratch, { recursive: true, force: true });
  }
}

/** Leaves only the lock file in the target, so that the command can be repeated. */
async function removeOutput(to: string, error: unknown): Promise<never> {
  for (const name of await readdir(to).catch(() => []))
    if (isPartName(name) || name === MANIFEST_FILE || name === LOSS_REPORT_FILE)
      await rm(join(to, name), { force: true });
  if (error instanceof FulcrumError) throw error;
  const message = `The salvage failed: ${messageOf(error)}. No backup was written, and the data folders are unchanged.`;
  throw permanentRefusal('UNAVAILABLE', message, error);
}

function section(title: string, lines: readonly string[], total: number): string[] {
  const more = total > SHOWN_LINES ? [`and ${(total - SHOWN_LINES).toLocaleString('en-US')} more`] : [];
  return total === 0 ? [] : [title, ...[...lines.slice(0, SHOWN_LINES), ...more].map((line) => `  ${line}`)];
}

function quoted(key: string): string {
  return JSON.stringify(key);
}

function describeRange({ from, to }: ReportedKeyRange): string {
  return `from ${from === null ? 'the first key' : quoted(from)} to ${to === null ? 'the last key' : quoted(to)}`;
}

function describeUnreadable({ folder, file, problem, keys, positions }: UnreadablePart): string {
  const where = positions
    ? `from position ${positions.from} to ${positions.to ?? 'the end'}`
    : keys && describeRange(keys);
  return `${join(folder, file)}: ${problem}${where === undefined ? '' : `, ${where}`}`;
}
