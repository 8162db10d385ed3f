import { existsSync } from 'node:fs';
import { relative, resolve } from 'node:path';
import type { Command } from 'commander';
import { isLocal } from '../../../../cluster/planned-topology.js';
import { countUserKeys, readBackup } from '../../../adapters/backup/backup-files.js';
import { readBackupFiles } from '../../../adapters/backup/backup-folder.js';
import { restoredIdentityEntry } from '../../../adapters/backup/backup-owner.js';
import { hashOfManifest, type Manifest } from '../../../adapters/backup/manifest.js';
import { sha256, type BackupEntry } from '../../../adapters/backup/part-files.js';
import { RateLimit } from '../../../adapters/backup/rate-limit.js';
import { fromTar } from '../../../adapters/backup/tar.js';
import {
  CLUSTER_FILE,
  readClusterFile,
  writeClusterFile,
  type ClusterFile,
} from '../../../adapters/cluster-file/cluster-file.js';
import { requireNodePlatform } from '../../../adapters/system/platform.js';
import { nodeNamed } from '../../../core/cluster-file/topology.js';
import { CLOCK_BOUND_MS, NODES_MAX, REPLICAS_MAX } from '../../../core/defaults.js';
import { invalidArgument } from '../../../core/errors.js';
import { INITIAL_MEMBERSHIP_CONFIG } from '../../../core/members/membership-config.js';
import type { Policy } from '../../../core/policy.js';
import type { Ballot } from '../../../core/register/ballot.js';
import { Ring } from '../../../core/placement/ring.js';
import {
  floorEntry,
  walIdEntry,
  membersEntry,
  NEW_CLUSTER_ENTRY,
  membershipConfigEntry,
} from '../../../node/replica/persistent-metadata.js';
import type { MetadataChange } from '../../../ports/store.js';
import { addClusterOptions, parseBytes, parsePolicy, integerParser, type ClusterOptions } from '../../arguments.js';
import { clusterPath } from '../../../adapters/cluster-file/cluster-path.js';
import { clusterFilePath, FOLDER_DEFAULT } from '../../cluster/locate-cluster.js';
import { planCluster } from '../../cluster/plan-cluster.js';
import { planRestore, type RestorePlan } from '../../restoring/restore-plan.js';
import { RestoredCluster } from '../../restoring/restored-cluster.js';
import { unfinishedRestoreRemedy } from '../../cluster/unfinished-restore.js';
import { example, commandAction } from '../../program.js';
import type { Output } from '../../terminal/output.js';
import { describeRate, rateOf, startProgress } from '../../terminal/progress.js';
import { describeOverrides, entryCount, requireManifest, warnOfOmissions } from './backup.js';
import { membershipConfigFromFile } from '../../node-process/initial-membership.js';

interface RestoreOptions extends ClusterOptions {
  readonly nodes?: number;
  readonly replicas?: number;
  readonly policy?: Policy;
  readonly id?: string;
  /** Read rate limit in bytes per second. */
  readonly rate?: number;
}

const HELP_DETAILS = `
Creates the data folders of a new cluster of any size, with the backup's values,
versions, TTLs, opIds and users. Run it before the cluster's first start. For
several machines, run it on each with the same backup and cluster file, and --id.

To keep client certificates valid, copy the old certs/ into the new cluster's
folder before you run "init" and "certs create". Users keep their tokens.

If a restore fails or is interrupted, repeat it. Until then, its nodes refuse to
start.`;

export function setup(command: Command): void {
  addClusterOptions(
    command.argument('<folder>', 'backup folder, or "-" to read the output of "backup -" from standard input'),
  )
    .option(
      '--nodes <number>',
      'number of nodes, if there is no cluster file yet (default: 3)',
      integerParser(1, NODES_MAX),
    )
    .option('--replicas <number>', 'replicas per key (default: 3)', integerParser(1, REPLICAS_MAX))
    .option('--policy <policy>', 'consistency policy: PC/EC, PC/EL, PA/EC or PA/EL (default: PC/EC)', parsePolicy)
    .option('--id <node>', 'restore only this node of a multi-machine cluster')
    .option('--rate <bytes>', 'maximum bytes read per second, such as 10M', parseBytes)
    .addHelpText('after', HELP_DETAILS)
    .addHelpText(
      'after',
      example(
        'restore backups/shop --nodes 5',
        'restore backups/shop --cluster other',
        'restore backups/shop --cluster cluster.json --id n1',
      ),
    )
    .action(commandAction(restore));
}

async function restore(from: string, options: RestoreOptions, output: Output): Promise<void> {
  requireNodePlatform();
  const since = performance.now();
  const known = from === '-' ? undefined : await requireManifest(from);
  const { cluster, isNew } = await clusterFor(options);
  if (options.cluster === undefined && options.id === undefined && existsSync(CLUSTER_FILE))
    output.warning(
      `This command restores into ${FOLDER_DEFAULT}. For the other cluster, add --cluster ${CLUSTER_FILE}.`,
    );
  const { nodes } = cluster.topology;
  const wanted = options.id === undefined ? nodes : [nodeNamed(cluster.topology, options.id)];
  const plan = await planRestore(cluster, wanted, commandLine(from, cluster, options));
  if (known !== undefined) checkBackup(known, cluster, plan);
  const progress = startProgress(`restore ${from}`, known && entryCount(known), 'keys');
  const limit = new RateLimit(options.rate);
  let restored = 0;
  const onWritten = (entries: readonly BackupEntry[]): Promise<void> => {
    progress.update((restored += countUserKeys(entries)));
    return limit.admit(entries);
  };
  const manifest = await restoreDataFolders(cluster, plan, from, onWritten, isNew).finally(() => {
    progress.stop();
    warnIfUnfinished(plan, output);
  });
  for (const { id } of plan.kept) output.note(`kept ${id}, which the interrupted restore had completed`);
  const rate = rateOf(manifest.keys, since);
  const ids = wanted.map(({ id }) => id);
  const { name, replicas } = cluster.topology;
  const { keys, overrides, missing } = manifest;
  output.result(
    {
      cluster: name,
      file: cluster.file,
      nodes: ids,
      replicas,
      keys,
      overrides,
      from: manifest.cluster,
      missing,
      hasIdempotencyRecords: manifest.hasIdempotencyRecords === true,
      ...rate,
    },
    `restored ${describeRate(keys, rate)}, into ${ids.join(', ')} of cluster ${name}${describeOverrides(manifest)}`,
    `Start it with: npx fulcrum ${startCommandFor(cluster, options)}`,
  );
  warnOfOmissions(manifest, output);
}

/** Returns the restore target: the existing cluster file, or the cluster that `up` would create. */
async function clusterFor(options: RestoreOptions): Promise<{ cluster: ClusterFile; isNew: boolean }> {
  const file = options.id === undefined ? clusterPath(options.cluster ?? FOLDER_DEFAULT) : clusterFilePath(options);
  const existing = await readClusterFile(file);
  if (options.id !== undefined) {
    if (existing !== undefined) return { cluster: existing, isNew: false };
    throw invalidArgument(
      `There is no cluster file at ${file}, which --id needs. Write one with: npx fulcrum init HOST…`,
    );
  }
  if (existing !== undefined && !isLocal(existing.topology)) {
    const [first] = existing.topology.nodes;
    const message = `Cluster ${existing.topology.name} spans several machines. Restore each node on its own machine: --id ${first!.id}`;
    throw invalidArgument(message);
  }
  const { topology } = await planCluster(file, options);
  return { cluster: existing ?? { file, topology }, isNew: existing === undefined };
}

/** Returns a command line that repeats this restore from any folder. */
function commandLine(
  from: string,
  { file }: ClusterFile,
  { id, nodes, replicas, policy, rate }: RestoreOptions,
): string {
  const flags = Object.entries({ cluster: resolve(file), id, nodes, replicas, policy, rate }).flatMap(([flag, value]) =>
    value === undefined ? [] : [`--${flag}`, String(value)],
  );
  return ['npx', 'fulcrum', 'restore', from === '-' ? from : resolve(from), ...flags]
    .map((word) => (/^[\w./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`))
    .join(' ');
}

function warnIfUnfinished({ targets, marker }: RestorePlan, output: Output): void {
  const marked = targets.filter(({ isMarked }) => isMarked);
  if (marked.length === 0) return;
  const remedy = unfinishedRestoreRemedy(
    marker.command,
    marked.map(({ path }) => path),
  );
  output.warning(`The restore has not finished, so ${marked.map(({ id }) => id).join(', ')} cannot start. ${remedy}`);
}

function checkBackup(manifest: Manifest, cluster: ClusterFile, { kept, marker }: RestorePlan): void {
  refuseSameName(manifest, cluster);
  if (kept.length === 0 || marker.backup === hashOfManifest(manifest)) return;
  throw invalidArgument(
    `An interrupted restore filled ${kept.map(({ path }) => path).join(', ')} from a different backup. ` +
      'Nothing was restored. Use that backup, or move this data away first.',
  );
}

/**
 * Throws if the new cluster has the source cluster's name. Clients and sessions may have seen writes newer than the
 * backup, and the name is how they detect that this is a different cluster.
 */
function refuseSameName(manifest: Manifest, { file, topology }: ClusterFile): void {
  if (manifest.cluster !== topology.name) return;
  const message =
    `The new cluster has the same name as the backed-up cluster, ${manifest.cluster}. Sessions that saw newer writes ` +
    `would mistake it for the original. Nothing was restored. Change "name" in ${file}.`;
  throw invalidArgument(message);
}

/** Restores into temporary folders, and moves the data into place only after the entire backup has been read. */
async function restoreDataFolders(
  cluster: ClusterFile,
  plan: RestorePlan,
  from: string,
  onWritten: (entries: readonly BackupEntry[]) => Promise<void>,
  isNew: boolean,
): Promise<Manifest> {
  const { topology } = cluster;
  const ring = new Ring(
    membershipConfigFromFile(topology).layout ?? {
      nodes: topology.nodes.map(({ id }) => id),
      replicas: topology.replicas,
    },
  );
  const restored = new RestoredCluster(ring);
  try {
    // Make LevelDB's files readable by their owner only.
    process.umask(0o077);
    for (const target of plan.targets) await target.begin(plan.marker);
    for (const { id, draft } of plan.targets) await restored.addNode(id, draft);
    const files = from === '-' ? fromTar(process.stdin) : readBackupFiles(from);
    const { manifest, problems } = await readBackup(files, async (entries) => {
      await restored.write(entries);
      await onWritten(entries);
    });
    checkBackup(manifest, cluster, plan);
    if (problems.length > 0)
      throw new Error(`The backup is damaged or incomplete, and nothing was restored: ${problems.join('; ')}`);
    await restored.write([restoredIdentityEntry(manifest, topology.name, floorOf(manifest))]);
    await restored.finish(initialMetadata(manifest, cluster, ring));
    if (isNew) await writeClusterFile(cluster.file, cluster.topology);
    // Every marker names the backup before any node can start, so a repeated restore knows which folders to keep.
    for (const target of plan.targets) await target.prepare(hashOfManifest(manifest));
    for (const target of plan.targets) await target.commit(topology.name);
    return manifest;
  } catch (error) {
    // A failed cleanup must not hide the cause. The next restore removes what is left.
    await restored.close().catch(() => undefined);
    await Promise.allSettled(plan.targets.map((target) => target.discard()));
    throw error;
  }
}

/**
 * Builds each restored node's initial metadata. Backups may lack tombstones, so the node's minimum acceptable ballot is
 * set above all ballots issued before the backup ended (docs/protocol.md rule 17). The metadata also lists every node's
 * expected write-ahead log ID (rule 18): a node that was not restored has a different ID, so it catches up before it
 * votes.
 */
function initialMetadata(manifest: Manifest, { topology }: ClusterFile, ring: Ring): (id: string) => MetadataChange[] {
  const logOf = (id: string): string => sha256(JSON.stringify([manifest, topology.name, id])).slice(0, 16);
  const logs = Object.fromEntries(ring.nodes.map((id) => [id, logOf(id)]));
  const config = { ...membershipConfigFromFile(topology), epoch: INITIAL_MEMBERSHIP_CONFIG.epoch + 1, logs };
  const members = { nodes: ring.nodes, replicas: ring.replicas };
  return (id) => [
    floorEntry(floorOf(manifest)),
    walIdEntry(logs[id]!),
    membershipConfigEntry(config),
    membersEntry(members),
    NEW_CLUSTER_ENTRY,
  ];
}

function floorOf({ clock, cluster }: Manifest): Ballot {
  return { time: clock + CLOCK_BOUND_MS * 1_000, node: 'backup', incarnation: sha256(cluster).slice(0, 16), sub: 0 };
}

function startCommandFor({ file }: ClusterFile, { cluster, id }: RestoreOptions): string {
  const path = relative('', file);
  if (id !== undefined) return `node --config ${path} --id ${id}`;
  return cluster === undefined ? 'up' : `up --cluster ${path}`;
}
