/** Maps a node's statistics to Prometheus metrics. */
import type { ReadTally } from '../../core/live/counterfactual-tally.js';
import { LEVELS, type Level } from '../../core/level.js';
import { LATENCY_BOUNDS_SECONDS, type LiveStats, type NodeStats, type PeerStats } from '../../core/live/node-stats.js';
import { POLICIES } from '../../core/policy.js';
import type { HistogramFamily, HistogramSeries, Labels, MetricFamily, Sample } from '../../ports/metrics.js';
import { counter, counters, gauge, gauges, sample, seconds } from '../metric-families.js';
import { damageMetrics, scrubMetrics } from './damage-metrics.js';
import { diskMetrics } from './disk-metrics.js';

const PEER_STATES = ['alive', 'suspected', 'dead'] as const;

/** Returns the node's metrics. `bounds` are the bounds of the histogram buckets in `stats`, in seconds. */
export function nodeMetrics(stats: NodeStats, bounds: readonly number[] = LATENCY_BOUNDS_SECONDS): MetricFamily[] {
  return [
    requestDurations(stats, bounds),
    counters(
      'fulcrum_degraded_requests_total',
      'Requests served with fewer replicas than their consistency level requires, under an availability-first (PA) policy.',
      stats.requests
        .filter(({ outcome }) => outcome === 'ok')
        .map(({ operation, level, degraded }) => sample(degraded, { operation, level })),
    ),
    gauge('fulcrum_ready', 'Whether the node is ready to serve (1) or not (0).', Number(stats.ready)),
    gauge('fulcrum_in_flight_requests', 'Requests in flight.', stats.inFlightRequests),
    gauge('fulcrum_in_flight_bytes', 'Bytes held by requests in flight.', stats.inFlightBytes),
    gauge(
      'fulcrum_queueing_delay_seconds',
      'The longest time that a request waited to be admitted, in about the last second.',
      (stats.queueingDelayMs ?? 0) / 1_000,
    ),
    gauge('fulcrum_cached_bytes', 'Size of the in-memory cache of keys and values, in bytes.', stats.cachedBytes),
    counter('fulcrum_forwarded_requests_total', 'Requests forwarded to a replica of their key.', stats.forwarded),
    counter('fulcrum_commits_total', 'Write batches synced to disk.', stats.commits),
    counter('fulcrum_committed_records_total', 'Records synced to disk.', stats.recordsCommitted),
    counters(
      'fulcrum_rounds_total',
      'Consensus rounds started by this node, by path: "owner" skips the prepare phase and "slow" includes it.',
      [sample(stats.ownerRounds, { path: 'owner' }), sample(stats.slowRounds, { path: 'slow' })],
    ),
    counter('fulcrum_expired_values_swept_total', 'Tombstones written for expired values.', stats.expiredSwept),
    counters('fulcrum_cache_lookups_total', 'Lookups in the in-memory cache of keys and values, by hit or miss.', [
      sample(stats.cacheHits, { result: 'hit' }),
      sample(stats.cacheMisses, { result: 'miss' }),
    ]),
    ...(stats.disk === undefined ? [] : diskMetrics(stats.disk)),
    ...(stats.damage === undefined ? [] : damageMetrics(stats.damage)),
    ...(stats.scrub === undefined ? [] : scrubMetrics(stats.scrub)),
    ...repairMetrics(stats),
    ...peerGauges(stats.peers),
    gauges(
      'fulcrum_slow_node',
      'The node, possibly this one, that a majority finds slow, and the cause. Always 1; absent if no node is slow.',
      stats.slowNode === undefined ? [] : [sample(1, { peer: stats.slowNode.node, cause: stats.slowNode.cause })],
    ),
    ...policyGauges(stats.policyState),
    ...counterfactualCounters(stats.live),
    counterfactualDurations(stats.live, bounds),
    ...stalenessGauges(stats.live),
    gauge('fulcrum_watchers', 'Subscribers to live statistics.', stats.live.watchers),
    counter(
      'fulcrum_watchers_dropped_total',
      'Subscribers to live statistics that were disconnected for reading too slowly.',
      stats.live.watchersDropped,
    ),
  ];
}

export function throttledRequests(count: number): MetricFamily {
  return counter('fulcrum_throttled_requests_total', 'Requests rejected by the per-client rate limit.', count);
}

/** `ends` maps each certificate to its expiry time, in Unix milliseconds. */
export function certificateExpiry(ends: Readonly<Record<string, number>>): MetricFamily {
  return gauges(
    'fulcrum_certificate_expiry_timestamp_seconds',
    'Expiry time of the node and CA certificates, in Unix seconds. Absent without TLS.',
    Object.entries(ends).map(([certificate, endMs]) => sample(endMs / 1_000, { certificate })),
  );
}

function requestDurations({ requests }: NodeStats, bounds: readonly number[]): HistogramFamily {
  return {
    kind: 'histogram',
    name: 'fulcrum_request_duration_seconds',
    help: 'Time from receiving a request to its reply, by operation, level and outcome.',
    bounds,
    series: requests.map(({ operation, level, outcome, count, secondsSum, buckets }) => ({
      labels: { operation, level, outcome },
      count,
      sum: secondsSum,
      buckets,
    })),
  };
}

function repairMetrics({ repair, peers }: NodeStats): MetricFamily[] {
  const kept = (what: 'hints' | 'hintBytes'): number => peers.reduce((sum, peer) => sum + peer[what], 0);
  return [
    counters('fulcrum_repaired_keys_total', 'Keys repaired by anti-entropy, by method.', [
      sample(repair.pushed, { how: 'pushed' }),
      sample(repair.pulled, { how: 'pulled' }),
      sample(repair.settled, { how: 'identity_round' }),
    ]),
    gauge('fulcrum_hints', 'Writes stored for hinted handoff to unreachable nodes.', kept('hints')),
    gauge('fulcrum_hint_bytes', 'Size of the stored hints, in bytes.', kept('hintBytes')),
    counters(
      'fulcrum_hints_ended_total',
      'Writes stored for hinted handoff that have since been delivered or have expired.',
      [sample(repair.hintsDelivered, { how: 'delivered' }), sample(repair.hintsExpired, { how: 'expired' })],
    ),
    counter('fulcrum_conflicts_total', 'Entries added to the conflict ledger by this node.', repair.conflicts),
    gauge('fulcrum_conflicts', 'Entries currently in the conflict ledger of this node.', repair.conflictsKept),
    counter(
      'fulcrum_tombstones_collected_total',
      'Tombstones garbage-collected on all replicas.',
      repair.tombstonesCollected,
    ),
    counter('fulcrum_comparisons_total', 'Comparisons of Merkle trees with a peer.', repair.comparisons),
    gauge('fulcrum_repair_progress', 'Progress of the current anti-entropy comparison, from 0 to 1.', repair.progress),
  ];
}

function peerGauges(peers: readonly PeerStats[]): MetricFamily[] {
  const family = gaugeFactory(peers, ({ id }) => ({ peer: id }));
  return [
    family('fulcrum_peer_reachable', 'Whether the peer responded recently (1) or not (0).', (p) => Number(p.reachable)),
    family(
      'fulcrum_peer_phi',
      'Phi-accrual failure detector score of the peer. At 8 or more, the peer counts as unreachable.',
      (p) => p.phi,
    ),
    family('fulcrum_peer_silent_seconds', 'Time since the last response from the peer.', (p) => seconds(p.heardMsAgo)),
    family('fulcrum_peer_round_trip_seconds', 'Round-trip time of the last heartbeat to the peer.', (p) =>
      seconds(p.roundTripMs),
    ),
    family('fulcrum_peer_clock_offset_seconds', "The peer's clock minus this node's.", (p) => seconds(p.clockOffsetMs)),
    family('fulcrum_peer_queued_bytes', 'Bytes queued towards the peer.', (p) => p.queuedBytes),
    gauges(
      'fulcrum_peer_state',
      'Whether the peer is in the labelled state (alive, suspected or dead): 1 or 0.',
      peers.flatMap(({ id, verdict }) =>
        PEER_STATES.map((state) => sample(Number(state === verdict), { peer: id, state })),
      ),
    ),
    gauges(
      'fulcrum_target_hints',
      'Writes stored for hinted handoff, by target node.',
      peers.filter(({ hints }) => hints > 0).map(({ id, hints }) => sample(hints, { target: id })),
    ),
  ];
}

function policyGauges({ policy: present, epoch, settled, settlingProgress }: NodeStats['policyState']): MetricFamily[] {
  return [
    gauges(
      'fulcrum_policy',
      'Whether this policy is active on the node (1) or not (0).',
      POLICIES.map((policy) => sample(Number(policy === present), { policy })),
    ),
    gauge('fulcrum_policy_epoch', 'Policy epoch, which starts at 1 and increases with policy changes.', epoch),
    gauge('fulcrum_policy_settled', 'Whether the last policy change is complete (1) or not (0).', Number(settled)),
    gauge(
      'fulcrum_policy_settling_progress',
      'Progress of the change to a stronger policy on this node, from 0 to 1.',
      settlingProgress,
    ),
  ];
}

function counterfactualCounters({ counterfactual, share }: LiveStats): MetricFamily[] {
  return [
    gauge(
      'fulcrum_counterfactual_share',
      'Share of requests sampled to estimate their results at other consistency levels; 0 if disabled.',
      share,
    ),
    counters(
      'fulcrum_checked_reads_total',
      'Sampled reads, by the consistency level used and by whether the result was stale.',
      LEVELS.flatMap((level) => {
        const results = Object.entries(counterfactual.actual[level]);
        return results.map(([result, count]) => sample(count, { level, result }));
      }),
    ),
    counters(
      'fulcrum_counterfactual_reads_total',
      'Sampled reads, by whether they would have been fresh, stale, unverified or unanswered at each consistency level.',
      LEVELS.flatMap((level) => readOutcomeSamples(counterfactual.levels[level].reads, { level })),
    ),
    counters(
      'fulcrum_counterfactual_replica_reads_total',
      'Sampled reads, by the result that each replica alone would have returned.',
      Array.from(counterfactual.replicas).flatMap(([replica, reads]) => readOutcomeSamples(reads, { replica })),
    ),
    counters(
      'fulcrum_counterfactual_writes_total',
      'Sampled writes, by whether enough replicas acknowledged them to satisfy each consistency level.',
      LEVELS.flatMap((level) => {
        const { asked, latency } = counterfactual.levels[level].writes;
        return [
          sample(latency.count, { level, result: 'reached' }),
          sample(asked - latency.count, { level, result: 'missed' }),
        ];
      }),
    ),
  ];
}

function readOutcomeSamples(
  { asked, answered, stale, unverified }: ReadTally,
  labels: Readonly<Record<string, string>>,
): Sample[] {
  return [
    sample(answered - stale - unverified, { ...labels, result: 'fresh' }),
    sample(unverified, { ...labels, result: 'unverified' }),
    sample(stale, { ...labels, result: 'stale' }),
    sample(asked - answered, { ...labels, result: 'unanswered' }),
  ];
}

function counterfactualDurations({ counterfactual }: LiveStats, bounds: readonly number[]): HistogramFamily {
  const series = (operation: 'read' | 'write', level: Level): HistogramSeries => {
    const { latency } = counterfactual.levels[level][operation === 'read' ? 'reads' : 'writes'];
    return {
      labels: { operation, level },
      count: latency.count,
      sum: latency.sumMs / 1_000,
      buckets: latency.between(bounds),
    };
  };
  return {
    kind: 'histogram',
    name: 'fulcrum_counterfactual_duration_seconds',
    help: 'Coordinator latency that sampled requests would have had at each consistency level.',
    bounds,
    series: LEVELS.flatMap((level) => [series('read', level), series('write', level)]),
  };
}

function stalenessGauges({ staleness }: LiveStats): MetricFamily[] {
  const family = gaugeFactory(staleness, ({ level }) => ({ level }));
  return [
    family(
      'fulcrum_staleness_predicted_ratio',
      'Share of reads predicted to be stale in the last 30 s.',
      (e) => e.predicted,
    ),
    family(
      'fulcrum_staleness_measured_ratio',
      'Share of sampled reads found stale in the last 30 s.',
      (e) => e.measured,
    ),
    family(
      'fulcrum_staleness_calibration_error_ratio',
      'Mean difference between the predicted and measured share of stale reads, with reads grouped by time since the last write.',
      (e) => e.calibrationError,
    ),
  ];
}

/** Returns a factory for gauges with one sample per entry. Entries without a value are skipped. */
function gaugeFactory<T>(entries: readonly T[], labelsOf: (entry: T) => Labels) {
  return (name: string, help: string, read: (entry: T) => number | undefined): MetricFamily => {
    const known = entries.map((entry) => ({ value: read(entry), labels: labelsOf(entry) }));
    return gauges(
      name,
      help,
      known.flatMap(({ value, labels }) => (value === undefined ? [] : [sample(value, labels)])),
    );
  };
}
