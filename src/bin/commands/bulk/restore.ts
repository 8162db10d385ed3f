import { relative } from 'node:path';
import type { Command } from 'commander';
import { isLocal } from '../../../../cluster/planned-topology.js';
import { readBackup } from '../../../adapters/backup/backup-files.js';
import { readBackupFiles } from '../../../adapters/backup/backup-folder.js';
import type { Manifest } from '../../../adapters/backup/manifest.js';
import { sha256, type BackupEntry } from '../../../adapters/backup/part-files.js';
import { RateLimit } from '../../../adapters/backup/rate-limit.js';
import { fromTar } from '../../../adapters/backup/tar.js';
import { readClusterFile, writeClusterFile, type ClusterFile } from '../../../adapters/cluster-file/cluster-file.js';
import { nodeNamed, type NodeTopology } from '../../../core/cluster-file/topology.js';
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
  newClusterEntry,
  membershipConfigEntry,
} from '../../../node/replica/persistent-metadata.js';
import type { MetadataChange } from '../../../ports/store.js';
import { addClusterOptions, parseBytes, parsePolicy, integerParser, type ClusterOptions } from '../../arguments.js';
import { clusterPath } from '../../../adapters/cluster-file/cluster-path.js';
import { FOLDER_DEFAULT } from '../../cluster/locate-cluster.js';
import { planCluster } from '../../cluster/plan-cluster.js';
import { RestoredCluster } from '../../restoring/restored-cluster.js';
import { example, commandAction } from '../../program.js';
import type { Output } from '../../terminal/output.js';
import { describeRate, rateOf, startProgress } from '../../terminal/progress.js';
import { describeOverrides, entryCount, requireManifest, warnOfMissingNodes } from './backup.js';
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
versions, TTLs and users. Run it before the cluster's first start. For several
machines, run it on each one with the same backup and cluster file, and --id.`;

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
  const since = performance.now();
  const known = from === '-' ? undefined : await requireManifest(from);
  const { cluster, isNew } = await clusterFor(options);
  const { nodes } = cluster.topology;
  const wanted = options.id === undefined ? nodes : [nodeNamed(cluster.topology, options.id)];
  const progress = startProgress(`restore ${from}`, known && entryCount(known), 'keys');
  const limit = new RateLimit(options.rate);
  let restored = 0;
  const onWritten = (entries: readonly BackupEntry[]): Promise<void> => {
    progress.update((restored += entries.length));
    return limit.admit(entries);
  };
  const manifest = await restoreDataFolders(cluster, wanted, from, onWritten, isNew).finally(() => progress.stop());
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
      ...rate,
    },
    `restored ${describeRate(keys, rate)}, into ${ids.join(', ')} of cluster ${name}${describeOverrides(manifest)}`,
    `Start it with: npx fulcrum ${startCommandFor(cluster, options)}`,
  );
  warnOfMissingNodes(manifest, output);
}

/** Returns the restore target: the existing cluster file, or the cluster that `up` would create. */
async function clusterFor(options: RestoreOptions): Promise<{ cluster: ClusterFile; isNew: boolean }> {
  const file = clusterPath(options.cluster ?? FOLDER_DEFAULT);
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

/**
 * Throws if the new cluster has the source cluster's name. Clients and sessions may have seen writes newer than the
 * backup, and the name is how they detect that this is a different cluster.
 */
function refuseSameName(manifest: Manifest, { file, topology }: ClusterFile): void {
  if (manifest.cluster !== topology.name) return;
  const message =
    `The new cluster has the same name as the backed-up cluster, ${manifest.cluster}. Sessions that saw newer writes ` +
    `would mistake it for the original. Nothing was changed. Change "name" in ${file}.`;
  throw invalidArgument(message);
}

/** Restores into temporary folders, and renames them into place only after the entire backup has been read. */
async function restoreDataFolders(
  cluster: ClusterFile,
  wanted: readonly NodeTopology[],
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
  const restored = new RestoredCluster(cluster, ring);
  try {
    // Make LevelDB's files readable by their owner only.
    process.umask(0o077);
    for (const node of wanted) await restored.addNode(node);
    if (from !== '-') refuseSameName(await requireManifest(from), cluster);
    const files = from === '-' ? fromTar(process.stdin) : readBackupFiles(from);
    const { manifest, problems } = await readBackup(files, async (entries) => {
      await restored.write(entries);
      await onWritten(entries);
    });
    refuseSameName(manifest, cluster);
    if (problems.length > 0)
      throw new Error(`The backup is damaged or incomplete, and nothing was restored: ${problems.join('; ')}`);
    await restored.finish(initialMetadata(manifest, cluster, ring));
    if (isNew) await writeClusterFile(cluster.file, cluster.topology);
    await restored.commit();
    return manifest;
  } catch (error) {
    await restored.discard();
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
  const time = manifest.clock + CLOCK_BOUND_MS * 1_000;
  const floor: Ballot = { time, node: 'backup', incarnation: sha256(manifest.cluster).slice(0, 16), sub: 0 };
  const logOf = (id: string): string => sha256(JSON.stringify([manifest, topology.name, id])).slice(0, 16);
  const logs = Object.fromEntries(ring.nodes.map((id) => [id, logOf(id)]));
  const config = { ...membershipConfigFromFile(topology), epoch: INITIAL_MEMBERSHIP_CONFIG.epoch + 1, logs };
  const members = { nodes: ring.nodes, replicas: ring.replicas };
  return (id) => [
    floorEntry(floor),
    walIdEntry(logs[id]!),
    membershipConfigEntry(config),
    membersEntry(members),
    newClusterEntry(true),
  ];
}

function startCommandFor({ file }: ClusterFile, { cluster, id }: RestoreOptions): string {
  const path = relative('', file);
  if (id !== undefined) return `node --config ${path} --id ${id}`;
  return cluster === undefined ? 'up' : `up --cluster ${path}`;
}
