/** Runs one node: loads its configuration, starts its components and handles signals and crashes. */
import { NODE_EXIT } from '../../../cluster/processes/node-exit.js';
import { logFileOf, openLog } from '../../../cluster/processes/node-log.js';
import { removeRunFile, runningNode } from '../../../cluster/processes/run-file.js';
import {
  folderOf,
  reloadTopology,
  readClusterFile,
  type ClusterFile,
} from '../../adapters/cluster-file/cluster-file.js';
import { clusterSecret } from '../../adapters/cluster-file/cluster-secret.js';
import { loadNodeTls } from '../../adapters/cluster-file/tls-files.js';
import type { DamagedStore } from '../../adapters/disk/store-failures.js';
import { createLogger } from '../../adapters/system/logger.js';
import { machineMemoryBytes } from '../../adapters/system/machine-memory.js';
import { internString } from '../../core/register/interned-incarnations.js';
import { systemRandom } from '../../adapters/system/system-random.js';
import { hostOf } from '../../core/cluster-file/address.js';
import { nodeNamed, type NodeTopology } from '../../core/cluster-file/topology.js';
import { MEMORY_BYTES_MIN } from '../../core/defaults.js';
import { invalidArgument } from '../../core/errors.js';
import { exposureProblem, exposureWarning } from '../../core/access/insecure-bind.js';
import { InvariantViolation } from '../../core/invariants.js';
import type { Log } from '../../ports/log.js';
import { availableBindHost } from '../cluster/bind-host.js';
import { wrapConfigErrors } from '../cluster/start-failure.js';
import { refuseUnfinishedRestore } from '../cluster/unfinished-restore.js';
import { waitForStopSignal } from '../stop-signals.js';
import { tuneV8 } from './v8-tuning.js';
import { membersCopyOf } from './member-directory.js';
import { NodeAssembly } from './node-assembly.js';
import { openNodeRedisEndpoint } from './node-redis-endpoint.js';
import { RestartingNode } from './restarting-node.js';
import { SecondClusterGuard } from './second-cluster-guard.js';

interface RunNodeOptions {
  readonly configFile: string;
  readonly id: string;
  /** Minimum severity to log. Default: `info`. */
  readonly logLevel?: 'debug' | 'info' | 'warn' | 'error' | undefined;
  /** Accept connections from other machines without TLS, and without authentication until there are users. */
  readonly insecure?: boolean | undefined;
  /** Require authentication even if the node is insecure. */
  readonly requireAuth?: boolean | undefined;
  /** Stop when standard input closes, which means that the parent process has exited. */
  readonly withParent?: boolean | undefined;
}

interface RunningNode {
  readonly id: string;
  readonly address: string;
  readonly http: string;
  /**
   * Resolves with the exit code once the node has stopped after a signal, its parent's exit or its removal. Rejects
   * with a StartFailure if the node had to recover its data and could not start again.
   */
  readonly ended: Promise<number>;
  readonly stop: (reason: string) => void;
}

/**
 * Starts a node and resolves once it is listening. On failure, throws a StartFailure with the reason and an exit code.
 */
export async function runNode(options: RunNodeOptions): Promise<RunningNode> {
  // LevelDB sets no restrictive file mode, so its files would otherwise be world-readable.
  process.umask(0o077);
  const { cluster, node } = await wrapConfigErrors(findNode(options));
  await wrapConfigErrors(refuseUnfinishedRestore(cluster, [node]));
  const tls = await wrapConfigErrors(loadNodeTls(cluster, node.id));
  const isInsecure = options.insecure === true || cluster.topology.insecure === true;
  if (tls === undefined && !isInsecure) await wrapConfigErrors(checkSecureBind(node, cluster.file));
  const secret = await wrapConfigErrors(clusterSecret(cluster.file));
  const folder = folderOf(cluster, node);
  const log = createNodeLogger(cluster, node, options.logLevel);
  // An uncaught error leaves the process in an unknown state, so exit.
  const crashed = (error: unknown): void => crash(log, 'The node crashed', error);
  process.on('uncaughtException', crashed).on('unhandledRejection', crashed);
  let exitCode: number = NODE_EXIT.stopped;
  const { promise: left, resolve: leave } = Promise.withResolvers<string>();
  const secondCluster = new SecondClusterGuard(folder, log);
  const assemble = (knownDamage?: DamagedStore): NodeAssembly =>
    new NodeAssembly({
      self: { node: internString(node.id), incarnation: systemRandom.hex64() },
      file: cluster.file,
      topology: { ...cluster.topology, insecure: isInsecure && options.requireAuth !== true },
      present: () => reloadTopology(cluster),
      folder,
      membersCopy: membersCopyOf(cluster.file, node.id),
      secondCluster,
      tls,
      secret,
      log,
      knownDamage,
      // Exit rather than acknowledge writes that cannot be stored. Earlier acknowledged writes are already durable.
      onFatal: (error) => crash(log, `${causeOf(error)}; the node is exiting`, error),
      onRemoved: () => {
        exitCode = NODE_EXIT.removed;
        leave('the node was removed from the cluster');
      },
    });
  const running = new RestartingNode(assemble);
  const stopRequest = waitForStopRequest(log, options).finally(() => running.cancelStarts());
  const { address, http } = await running.start();
  if (tls === undefined) for (const warning of exposureWarnings(node, options)) log.warn({}, warning);
  const closeRedis = openNodeRedisEndpoint(cluster, node, () => running.assembly.pipes, tls, log);
  tuneHeapForMemory(log);
  const run = async (): Promise<number> => {
    try {
      const reason = await running.runUntil(Promise.race([stopRequest, left]));
      log.info({ reason }, 'The node is stopping');
    } finally {
      await closeRedis();
      await running.assembly.stop();
      // The run file outlasts restarts and the shutdown, so that commands find the process while it holds the folder.
      if (runningNode(folder)?.pid === process.pid) await removeRunFile(folder);
    }
    log.info({}, 'The node has stopped');
    return exitCode;
  };
  return { id: node.id, address, http, ended: run(), stop: leave };
}

/** Resolves with the reason once a signal or the end of the parent process asks the node to stop. */
function waitForStopRequest(log: Log, { withParent }: RunNodeOptions): Promise<string> {
  const stopSignal = waitForStopSignal((signal) => {
    log.warn({ signal }, 'Received a second signal; exiting immediately');
    process.exit(NODE_EXIT.crashed);
  });
  return Promise.race(withParent === true ? [stopSignal, waitForParentExit()] : [stopSignal]);
}

function createNodeLogger(cluster: ClusterFile, node: NodeTopology, level: RunNodeOptions['logLevel']): Log {
  const fields = { cluster: cluster.topology.name, node: node.id, pid: process.pid };
  const folder = folderOf(cluster, node);
  try {
    return createLogger({ fields, level, file: logFileOf(folder), copyTo: openLog(folder) });
  } catch {
    // Opening the store reports an unusable folder, with the right exit code.
    return createLogger({ fields, level });
  }
}

function tuneHeapForMemory(log: Log): void {
  const memoryBytes = machineMemoryBytes();
  tuneV8(memoryBytes);
  if (memoryBytes < MEMORY_BYTES_MIN)
    log.warn(
      { memoryBytes, neededBytes: MEMORY_BYTES_MIN },
      'The node has too little memory and may be killed under load',
    );
}

function causeOf(fatal: Error): string {
  return fatal instanceof InvariantViolation ? 'An internal check failed' : 'The disk failed';
}

/** Exits even if the log cannot be written, because a caller could catch that error and continue. */
function crash(log: Log, message: string, error: unknown): never {
  try {
    log.error({ error }, message);
  } finally {
    process.exit(NODE_EXIT.crashed);
  }
}

/** Resolves when standard input closes. The parent holds the pipe's other end, so this also detects a SIGKILL. */
function waitForParentExit(): Promise<string> {
  return new Promise((resolve) => {
    const gone = (): void => resolve('the parent process has ended');
    process.stdin.on('end', gone).on('close', gone).on('error', gone).resume();
  });
}

async function checkSecureBind({ id, address, http, redis = http, listen }: NodeTopology, file: string): Promise<void> {
  const remedy = `Create certificates first: npx fulcrum certs create --cluster ${file}`;
  for (const reached of [address, http, redis]) {
    const problem = exposureProblem(`Node ${id}`, listen ?? hostOf(reached), remedy);
    if (problem !== undefined) throw invalidArgument(`${problem}. Nothing was started.`);
  }
}

/** Returns a warning for each server that other machines can reach without TLS. */
function exposureWarnings({ address, http, redis, listen }: NodeTopology, { requireAuth }: RunNodeOptions): string[] {
  const how = requireAuth === true ? ' with an intercepted token' : '';
  return [
    exposureWarning('gRPC', listen ?? hostOf(address), `read, change and administer everything${how}`),
    exposureWarning('HTTP', listen ?? hostOf(http), "read the node's status and metrics"),
    redis && exposureWarning('The Redis endpoint', listen ?? hostOf(redis), `read and change every key${how}`),
  ].filter((one) => one !== undefined);
}

async function findNode({ configFile, id }: RunNodeOptions): Promise<{ cluster: ClusterFile; node: NodeTopology }> {
  const cluster = await readClusterFile(configFile);
  if (cluster === undefined) throw invalidArgument(`There is no cluster file at ${configFile}.`);
  const listed = nodeNamed(cluster.topology, id);
  const node = { ...listed, listen: listed.listen && (await availableBindHost(listed.listen)) };
  const nodes = cluster.topology.nodes.map((one) => (one === listed ? node : one));
  return { cluster: { ...cluster, topology: { ...cluster.topology, nodes } }, node };
}
