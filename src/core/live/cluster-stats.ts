/** Merges the nodes' latest one-second samples into cluster-wide statistics. */
import { mergeLatencies } from './latency-counts.js';
import { LEVELS } from '../level.js';
import type { SlowNode } from '../peers/slow-node.js';
import { policyAgreement, type PolicyAgreement } from './policy-agreement.js';
import {
  TRANSACTION_CALLS,
  type Behind,
  type Counterfactual,
  type CounterfactualReads,
  type CounterfactualWrites,
  type LevelSample,
  type LiveConflicts,
  type LiveHints,
  type LiveLink,
  type LivePolicy,
  type LiveRepair,
  type LiveSample,
  type ReadTraffic,
  type StalenessEstimate,
  type Traffic,
  type TransactionSample,
} from './live-sample.js';
import { mergedSlowNode } from './slow-node-report.js';
import { sumCounts } from './sum-counts.js';
import { reachesAllPeers, omitUnknownStaleRates } from './unverified-reads.js';

export interface ClusterLive {
  /** The cluster name; empty until a node has reported. */
  readonly cluster: string;
  /** The time of the latest sample, in Unix milliseconds. */
  readonly atMs: number;
  /** The policy with the highest epoch that any node reports. */
  readonly policy: LivePolicy | undefined;
  readonly nodes: readonly NodeLive[];
  /** The node that the cluster has set aside as slow, if any. */
  readonly slowNode?: SlowNode | undefined;
  readonly levels: readonly LevelSample[];
  /** Commits and snapshots, which `levels` does not include. */
  readonly transactions?: readonly TransactionSample[] | undefined;
  readonly counterfactual: Counterfactual;
  /**
   * Predicted and measured stale read rates per consistency level, averaged over the nodes and weighted by read count.
   */
  readonly staleness: readonly StalenessEstimate[];
  readonly links: readonly (LiveLink & { readonly node: string })[];
  readonly hints: readonly (LiveHints & { readonly node: string })[];
  readonly conflicts: LiveConflicts;
}

/** A node's status as seen by the subscriber. */
export interface NodeLive {
  /** host:port of the node. */
  readonly address: string;
  /** The node id; undefined until its first sample arrives. */
  readonly node: string | undefined;
  /** `silent` if the node has sent no recent sample. Silent nodes are left out of the totals. */
  readonly state: 'up' | 'silent';
  readonly ready: boolean;
  /** Undefined if the node is silent. */
  readonly policy?: LivePolicy | undefined;
  readonly uptimeSeconds: number | undefined;
  readonly inFlightRequests: number | undefined;
  readonly repair: LiveRepair | undefined;
}

/** A node and its latest sample, which is undefined if the node is silent. */
interface WatchedNode {
  readonly address: string;
  readonly node: string | undefined;
  readonly sample: LiveSample | undefined;
}

export function buildClusterStats(watched: readonly WatchedNode[]): ClusterLive {
  const samples = watched.map(({ sample }) => sample).filter((sample) => sample !== undefined);
  const furthest = samples.reduce<LiveSample | undefined>(
    (best, sample) => (best === undefined || isPreferredPolicyReport(sample.policy, best.policy) ? sample : best),
    undefined,
  );
  const sampled = {
    counterfactual: mergedCounterfactual(samples.map(({ counterfactual }) => counterfactual)),
    staleness: LEVELS.map((_, index) =>
      mergedEstimate(
        samples.map(({ staleness }) => staleness[index]!),
        index,
      ),
    ),
  };
  return {
    cluster: furthest?.cluster ?? '',
    atMs: Math.max(0, ...samples.map(({ atMs }) => atMs)),
    policy: furthest?.policy,
    nodes: watched.map(buildNodeStatus),
    slowNode: mergedSlowNode(samples.map(({ node, slowNode }) => [node, slowNode])),
    levels: mergedLevels(samples.map(({ levels }) => levels)),
    transactions: mergedTransactions(samples),
    ...omitUnknownStaleRates(sampled, samples.every(reachesAllPeers)),
    links: samples.flatMap(({ node, links }) => links.map((link) => ({ node, ...link }))),
    hints: samples.flatMap(({ node, hints }) => hints.map((hint) => ({ node, ...hint }))),
    conflicts: {
      kept: sum(samples, ({ conflicts }) => conflicts.kept),
      recorded: sum(samples, ({ conflicts }) => conflicts.recorded),
      recordedNow: sum(samples, ({ conflicts }) => conflicts.recordedNow),
    },
  };
}

export function livePolicyAgreement({ nodes }: ClusterLive): PolicyAgreement {
  return policyAgreement(nodes.map(({ node, address, policy }) => [node ?? address, policy?.policy]));
}

/**
 * Whether to show policy report `a` instead of `b`. The higher epoch wins. On a tie, "still switching" wins, because a
 * policy change is complete only when every node has finished it.
 */
function isPreferredPolicyReport(a: LivePolicy, b: LivePolicy): boolean {
  return a.epoch !== b.epoch ? a.epoch > b.epoch : !a.settled && b.settled;
}

function buildNodeStatus({ address, node, sample }: WatchedNode): NodeLive {
  return {
    address,
    node: sample?.node ?? node,
    state: sample === undefined ? 'silent' : 'up',
    ready: sample?.ready === true,
    policy: sample?.policy,
    uptimeSeconds: sample?.uptimeSeconds,
    inFlightRequests: sample?.inFlightRequests,
    repair: sample?.repair,
  };
}

/** Merges the traffic of several nodes or seconds, level by level. */
export function mergedLevels(parts: readonly (readonly LevelSample[])[]): LevelSample[] {
  return LEVELS.map((_, index) =>
    mergedLevel(
      parts.map((levels) => levels[index]!),
      index,
    ),
  );
}

function mergedLevel(levels: readonly LevelSample[], index: number): LevelSample {
  const reads = levels.map((one) => one.reads);
  const merged: ReadTraffic = {
    ...mergedTraffic(reads),
    checked: sum(reads, (one) => one.checked),
    stale: sum(reads, (one) => one.stale),
    unverified: sum(reads, (one) => one.unverified ?? 0),
  };
  return {
    level: LEVELS[index]!,
    reads: merged,
    writes: mergedTraffic(levels.map((one) => one.writes)),
    retries: sum(levels, (one) => one.retries ?? 0),
    scanPages: sum(levels, (one) => one.scanPages ?? 0),
    coordinatedReads: sum(levels, (one) => one.coordinatedReads ?? one.reads.count),
  };
}

export function mergedTraffic(traffic: readonly Traffic[]): Traffic {
  return {
    count: sum(traffic, (one) => one.count),
    perSecond: sum(traffic, (one) => one.perSecond),
    latency: mergeLatencies(traffic.map((one) => one.latency)),
    errors: sumCounts(traffic.map((one) => one.errors)),
    guarantees: sumCounts(traffic.map((one) => one.guarantees)),
    degraded: sum(traffic, (one) => one.degraded),
    mayDiverge: sum(traffic, (one) => one.mayDiverge ?? 0),
    afterLatencyWrites: traffic.some((one) => one.afterLatencyWrites === undefined)
      ? undefined
      : sum(traffic, (one) => one.afterLatencyWrites!),
  };
}

/** Merges the commits and snapshots of several nodes or seconds. */
export function mergedTransactions(samples: readonly LiveSample[]): TransactionSample[] {
  return TRANSACTION_CALLS.map((name) => {
    const parts = samples.flatMap(({ transactions = [] }) => transactions.filter((one) => one.name === name));
    return { name, calls: mergedTraffic(parts.map(({ calls }) => calls)), retries: sum(parts, (one) => one.retries) };
  });
}

function mergedCounterfactual(parts: readonly Counterfactual[]): Counterfactual {
  const replicas = new Map<string, CounterfactualReads[]>();
  for (const part of parts)
    for (const { node, reads } of part.replicas) replicas.set(node, [...(replicas.get(node) ?? []), reads]);
  return {
    share: Math.max(0, ...parts.map(({ share }) => share)),
    windowSeconds: Math.max(0, ...parts.map(({ windowSeconds }) => windowSeconds)),
    reads: sum(parts, ({ reads }) => reads),
    writes: sum(parts, ({ writes }) => writes),
    levels: LEVELS.map((level, index) => ({
      level,
      reads: mergedReads(parts.map(({ levels }) => levels[index]!.reads)),
      writes: mergedWrites(parts.map(({ levels }) => levels[index]!.writes)),
    })),
    replicas: [...replicas]
      .map(([node, reads]) => ({ node, reads: mergedReads(reads) }))
      .sort((a, b) => (a.node < b.node ? -1 : 1)),
  };
}

function mergedReads(reads: readonly CounterfactualReads[]): CounterfactualReads {
  const answered = sum(reads, (one) => one.answered);
  const stale = sum(reads, (one) => one.stale);
  return {
    asked: sum(reads, (one) => one.asked),
    answered,
    stale,
    staleShare: answered === 0 ? undefined : stale / answered,
    versionsBehind: mergeReadLag(reads, (one) => one.versionsBehind),
    msBehind: mergeReadLag(reads, (one) => one.msBehind),
    latency: mergeLatencies(reads.map((one) => one.latency)),
    repairs: sum(reads, (one) => one.repairs),
  };
}

function mergeReadLag(reads: readonly CounterfactualReads[], of: (one: CounterfactualReads) => Behind): Behind {
  const behind = reads.filter(({ stale }) => stale > 0);
  const count = sum(behind, ({ stale }) => stale);
  if (count === 0) return {};
  const total = sum(behind, (one) => (of(one).mean ?? 0) * one.stale);
  return { mean: total / count, max: Math.max(...behind.map((one) => of(one).max ?? 0)) };
}

function mergedWrites(writes: readonly CounterfactualWrites[]): CounterfactualWrites {
  return {
    asked: sum(writes, (one) => one.asked),
    answered: sum(writes, (one) => one.answered),
    latency: mergeLatencies(writes.map((one) => one.latency)),
  };
}

function mergedEstimate(estimates: readonly StalenessEstimate[], index: number): StalenessEstimate {
  const level = LEVELS[index]!;
  const known = estimates.filter(({ predicted }) => predicted !== undefined);
  const reads = sum(known, (one) => one.reads);
  if (reads === 0) return { level, reads };
  const average = (of: (one: StalenessEstimate) => number | undefined): number =>
    sum(known, (one) => (of(one) ?? 0) * one.reads) / reads;
  return {
    level,
    reads,
    predicted: average((one) => one.predicted),
    measured: average((one) => one.measured),
    calibrationError: average((one) => one.calibrationError),
  };
}

function sum<T>(parts: readonly T[], of: (part: T) => number): number {
  return parts.reduce((total, part) => total + of(part), 0);
}
