import { relative } from 'node:path';
import type { Command } from 'commander';
import { isLocal } from '../../../../cluster/planned-topology.js';
import { readBackup } from '../../../adapters/backup/backup-files.js';
import { filesIn } from '../../../adapters/backup/backup-folder.js';
import type { Manifest } from '../../../adapters/backup/manifest.js';
import { sha256, type BackupEntry } from '../../../adapters/backup/parts.js';
import { RateLimit } from '../../../adapters/backup/rate-limit.js';
import { fromTar } from '../../../adapters/backup/tar.js';
import { readClusterFile, writeClusterFile, type ClusterFile } from '../../../adapters/cluster-file/cluster-file.js';
import { decodeRecord } from '../../../adapters/disk/record-codec.js';
import { nodeNamed, type NodeTopology } from '../../../core/cluster-file/topology.js';
import { CLOCK_BOUND_MS, NODES_MAX, REPLICAS_MAX } from '../../../core/defaults.js';
import { invalidArgument } from '../../../core/errors.js';
import { FIRST_SEATS } from '../../../core/members/seats.js';
import type { Policy } from '../../../core/policy.js';
import type { Ballot } from '../../../core/register/ballot.js';
import { placeName } from '../../../core/repair/merkle-tree.js';
import { USERS_KEY } from '../../../core/rights.js';
import { Ring } from '../../../core/ring.js';
import { floorNote, logNote, membersNote, seatsNote } from '../../../node/replica/node-memory.js';
import type { NoteChange } from '../../../ports/store.js';
import { addCluster, parseBytes, parsePolicy, wholeNumber, type ClusterOptions } from '../../arguments.js';
import { clusterPath } from '../../../adapters/cluster-file/cluster-path.js';
import { FOLDER_DEFAULT } from '../../cluster/located-cluster.js';
import { planCluster } from '../../cluster/planned-cluster.js';
import { RestoredNode } from '../../node-process/restored-node.js';
import { example, perform } from '../../program.js';
import type { Output } from '../../terminal/output.js';
import { describeRate, rateOf, startProgress } from '../../terminal/progress.js';
import { manifestThere, warnOfMissing } from './backup.js';

interface RestoreOptions extends ClusterOptions {
  readonly nodes?: number;
  readonly replicas?: number;
  readonly policy?: Policy;
  readonly id?: string;
  /** Bytes a second. */
  readonly rate?: number;
}

const WHAT = `
Writes the data of a new cluster, of any size, before it is started for the first time: values, versions, expiry and
users. On several machines: the same backup and cluster file on each, and --id for its node.`;

export function setup(command: Command): void {
  addCluster(command.argument('<folder>', 'with a backup; "-": standard input, as "backup -" writes it'))
    .option('--nodes <number>', 'nodes of a cluster that has no file yet (default: 3)', wholeNumber(1, NODES_MAX))
    .option('--replicas <number>', 'home replicas of each key (default: 3)', wholeNumber(1, REPLICAS_MAX))
    .option('--policy <policy>', 'PC/EC, PC/EL, PA/EC or PA/EL (default: PC/EC)', parsePolicy)
    .option('--id <node>', 'only this node, where each has a machine of its own')
    .option('--rate <bytes>', 'read at most so much a second, such as 10M', parseBytes)
    .addHelpText('after', WHAT)
    .addHelpText(
      'after',
      example(
        'restore backups/shop --nodes 5',
        'restore backups/shop --cluster other',
        'restore backups/shop --cluster cluster.json --id n1',
      ),
    )
    .action(perform(restore));
}

async function restore(from: string, options: RestoreOptions, output: Output): Promise<void> {
  const since = performance.now();
  const known = from === '-' ? undefined : await manifestThere(from);
  const { cluster, isNew } = await clusterFor(options);
  const { nodes } = cluster.topology;
  const wanted = options.id === undefined ? nodes : [nodeNamed(cluster.topology, options.id)];
  const progress = startProgress(`restore ${from}`, known?.keys, 'keys');
  const limit = new RateLimit(options.rate);
  let restored = 0;
  const onWritten = (entries: readonly BackupEntry[]): Promise<void> => {
    progress.update((restored += entries.length));
    return limit.admit(entries);
  };
  const manifest = await fill(cluster, wanted, from, onWritten, isNew).finally(() => progress.stop());
  const rate = rateOf(manifest.keys, since);
  const ids = wanted.map(({ id }) => id);
  const { name, replicas } = cluster.topology;
  const { keys, missing } = manifest;
  output.result(
    { cluster: name, file: cluster.file, nodes: ids, replicas, keys, from: manifest.cluster, missing, ...rate },
    `restored ${describeRate(keys, rate)}, into ${ids.join(', ')} of cluster ${name}`,
    `Start it with: npx fulcrum ${startOf(cluster, options)}`,
  );
  warnOfMissing(manifest, output);
}

/** The cluster that `up` would start with these options, or the one of which `--id` is a node. */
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
    const message = `Cluster ${existing.topology.name} spans several machines. Restore each node on its own one: --id ${first!.id}`;
    throw invalidArgument(message);
  }
  const { topology } = await planCluster(file, options);
  return { cluster: existing ?? { file, topology }, isNew: existing === undefined };
}

/**
 * Sessions and running clients of the cluster that was backed up know it by its name: they may have seen more than came
 * back, and are told by another name that this is not it.
 */
function refuseSameName(manifest: Manifest, { file, topology }: ClusterFile): void {
  if (manifest.cluster !== topology.name) return;
  const message =
    `The backup is of a cluster ${manifest.cluster}, and the new one has the same name. Sessions that have seen what came ` +
    `after the backup would take it for the old one. Nothing was changed. Change "name" in ${file}.`;
  throw invalidArgument(message);
}

/** Fills the data folders of the new nodes. All of it appears at the end, or nothing does. */
async function fill(
  cluster: ClusterFile,
  wanted: readonly NodeTopology[],
  from: string,
  onWritten: (entries: readonly BackupEntry[]) => Promise<void>,
  isNew: boolean,
): Promise<Manifest> {
  const ring = new Ring({ nodes: cluster.topology.nodes.map(({ id }) => id), replicas: cluster.topology.replicas });
  const nodes: RestoredNode[] = [];
  try {
    // LevelDB's files are for nobody else to read.
    process.umask(0o077);
    for (const node of wanted) nodes.push(await RestoredNode.begin(cluster, node));
    if (from !== '-') refuseSameName(await manifestThere(from), cluster);
    const files = from === '-' ? fromTar(process.stdin) : filesIn(from);
    const { manifest, problems } = await readBackup(files, async (entries) => {
      await write(entries, nodes, ring);
      await onWritten(entries);
    });
    refuseSameName(manifest, cluster);
    if (problems.length > 0)
      throw new Error(`The backup is not whole, and nothing was restored: ${problems.join('; ')}`);
    const notes = memoryOf(manifest, cluster, ring);
    for (const node of nodes) {
      await node.write({ records: [], notes: notes(node.id) });
      await node.close();
    }
    if (isNew) await writeClusterFile(cluster.file, cluster.topology);
    for (const node of nodes) await node.appear();
    return manifest;
  } catch (error) {
    for (const node of nodes) await node.discard();
    throw error;
  }
}

/**
 * Writes each record as it was settled, at every one of its new home replicas, and beside it what a node notes of a new
 * key: where it stands in its Merkle trees.
 */
async function write(entries: readonly BackupEntry[], nodes: readonly RestoredNode[], ring: Ring): Promise<void> {
  const records = entries.map(({ key, record }) => ({ key, record: decodeRecord(record) }));
  const users = records.find(({ key }) => key === USERS_KEY)?.record.state?.value;
  const written = nodes.map(async (node) => {
    if (users) await node.keepUsers(new TextDecoder().decode(users));
    const own = records.filter(({ key }) => ring.homeReplicas(key).includes(node.id));
    const notes = own.map(({ key }): NoteChange => ({
      space: 'place',
      name: placeName(key),
      bytes: new Uint8Array(0),
    }));
    if (own.length > 0) await node.write({ records: own, notes });
  });
  await Promise.all(written);
}

/**
 * What each node remembers besides. The floor: of keys that have no record everything may have been forgotten that was
 * minted before the end of the backup (PROTOCOL.md rule 17). The seats name the log of every node (rule 18): one whose
 * machine was left out has another one, and learns from the others before it votes.
 */
function memoryOf(manifest: Manifest, { topology }: ClusterFile, ring: Ring): (id: string) => NoteChange[] {
  const time = manifest.clock + CLOCK_BOUND_MS * 1_000;
  const floor: Ballot = { time, node: 'backup', incarnation: sha256(manifest.cluster).slice(0, 16), sub: 0 };
  const logOf = (id: string): string => sha256(JSON.stringify([manifest, topology.name, id])).slice(0, 16);
  const logs = Object.fromEntries(ring.nodes.map((id) => [id, logOf(id)]));
  const seats = { ...FIRST_SEATS, epoch: FIRST_SEATS.epoch + 1, logs };
  const members = { nodes: ring.nodes, replicas: ring.replicas };
  return (id) => [floorNote(floor), logNote(logs[id]!), seatsNote(seats), membersNote(members)];
}

function startOf({ file }: ClusterFile, { cluster, id }: RestoreOptions): string {
  const path = relative('', file);
  if (id !== undefined) return `node --config ${path} --id ${id}`;
  return cluster === undefined ? 'up' : `up --cluster ${path}`;
}
