/** Observes, kills, pauses and restarts local node processes for the console and `fulcrum chaos`. */
import { bitsText, countFlippedBits } from '../../../chaos/faults/bit-flips.js';
import type { Processes, TargetNode } from '../../../chaos/faults/fault.js';
import { describeNodeFaults, nodeAmong, fetchNodeFaults } from '../../../chaos/faults/node-faults.js';
import { awaitLinks } from '../../../cluster/processes/readiness.js';
import { folderOf, type ClusterFile } from '../../adapters/cluster-file/cluster-file.js';
import { pauseProcess, resumeProcess, killAndWait, stopProcess } from '../../../cluster/processes/signals.js';
import {
  isPaused,
  runningNode,
  runningStutter,
  type RunFile,
  type StutterTiming,
} from '../../../cluster/processes/run-file.js';
import { startStutter, stutterText } from '../../../cluster/processes/stutter.js';
import { nodeNamed } from '../../core/cluster-file/topology.js';
import type { NodeObservation, ProcessFaults } from '../../console/ports.js';
import { invalidArgument } from '../../core/errors.js';
import type { ChaosState } from '../../ports/chaos.js';
import { majority } from '../../core/level.js';
import type { Credentials } from '../../ports/tls.js';
import { startLocalNode } from '../cluster/node-control.js';
import { nodeStatus, type ProcessStatus } from '../cluster/node-status.js';

export async function observeLocalNode(cluster: ClusterFile, id: string): Promise<NodeObservation> {
  const node = nodeNamed(cluster.topology, id);
  const status = await nodeStatus(cluster, node);
  const { pid, state, reason, peers } = status;
  const seen = { id, pid, peers, isStuttering: runningStutter(folderOf(cluster, node)) !== undefined };
  return state === 'up' ? { ...seen, state: displayStateOf(status), reason } : { ...seen, state };
}

export async function localFaultsOf(
  cluster: ClusterFile,
  id: string,
  credentials: Credentials,
): Promise<string | undefined> {
  const node = nodeAmong(faultTargetsOf(cluster), id);
  // Only nodes started in chaos mode support clock and disk faults.
  const health = cluster.topology.chaos === true ? await fetchNodeFaults(node.address, credentials) : undefined;
  return faultsText(
    health,
    await countFlippedBits(node),
    runningStutter(folderOf(cluster, nodeNamed(cluster.topology, id))),
  );
}

/** Describes a node's stutter, clock and disk faults and flipped bits, or returns undefined if it has none. */
export function faultsText(
  health: ChaosState | undefined,
  flippedBits: number,
  stutter?: StutterTiming,
): string | undefined {
  const parts = [
    stutter && stutterText(stutter),
    health && describeNodeFaults(health),
    flippedBits === 0 ? undefined : `${bitsText(flippedBits)} flipped`,
  ];
  return parts.filter((part) => part !== undefined).join(', ') || undefined;
}

/**
 * Returns the nodes as fault injection targets. Their data folders are included only in chaos mode, so that faults
 * cannot modify the files of an ordinary cluster.
 */
export function faultTargetsOf(cluster: ClusterFile): TargetNode[] {
  const { nodes, chaos } = cluster.topology;
  return nodes.map((node) => ({ ...node, dataFolder: chaos === true ? folderOf(cluster, node) : undefined }));
}

/** Maps a responding node's status to the state that the console displays. */
export function displayStateOf({
  ready,
  phase,
  joining,
  peers,
}: Pick<ProcessStatus, 'ready' | 'phase' | 'joining' | 'peers'>): NodeObservation['state'] {
  if (joining === true) return 'joining';
  if (phase === 'in doubt' || phase === 'learning') return 'learning';
  if (phase === 'catching up') return 'starting';
  if (ready) return 'up';
  // A voter that reaches a majority is not cut off: it has just started, and waits for its other links.
  const reached = peers.filter(({ reachable }) => reachable).length + 1;
  return phase === 'voting' && reached >= majority(peers.length + 1) ? 'starting' : 'not-ready';
}

export function createProcessControls(cluster: ClusterFile): Required<Processes> & Omit<ProcessFaults, 'heal'> {
  const folder = (id: string): string => folderOf(cluster, nodeNamed(cluster.topology, id));
  const found = (id: string): RunFile | undefined => runningNode(folder(id));
  const running = (id: string): RunFile => {
    const run = found(id);
    if (run !== undefined) return run;
    throw invalidArgument(`Node ${id} is not running. Nothing was done.`);
  };
  const starting = new Map<string, Promise<unknown>>();
  /** Starts a node. Concurrent calls for the same node, such as a heal during a restart, share one start. */
  const start = async (id: string): Promise<void> => {
    // Pass an empty restart request, so that the node keeps its previous FULCRUM_WIRE_VERSION.
    const begun = starting.get(id) ?? startLocalNode(cluster, nodeNamed(cluster.topology, id), 'ready', {});
    starting.set(id, begun);
    await begun.finally(() => starting.delete(id));
  };
  return {
    nodes: cluster.topology.nodes.map(({ id }) => id),
    state(id) {
      const run = found(id);
      if (run === undefined) return 'down';
      return isPaused(run.pid, run.folder) ? 'paused' : 'running';
    },
    kill: (id) => killAndWait(running(id)),
    pause: (id) => pauseProcess(running(id).pid, folder(id)),
    resume: (id) => resumeProcess(running(id).pid, folder(id)),
    stutter: (id: string, timing?: StutterTiming) => startStutter(running(id).folder, timing),
    stutterOf: (id) => runningStutter(folder(id)),
    start,
    restart: async (id) => {
      const run = found(id);
      if (run !== undefined) await stopProcess(run);
      await start(id);
      await awaitLinks(cluster.topology.nodes);
    },
  };
}
