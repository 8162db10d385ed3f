/** Derives from the ledger what sampling must find, by the definitions in docs/operations/monitoring.md. */
import { perLevel, type Level } from '../../../src/core/level.js';
import type { Ring } from '../../../src/core/placement/ring.js';
import { versionName, type Attempt, type Ledger } from './ledger.js';

/** A node samples every read if it coordinates at most this many a second. */
const SAMPLES_PER_SECOND = { 3: 10, 5: 6 } as Record<number, number>;
const REPLICAS_NEEDED = { ONE: 1, QUORUM: 2, ALL: 3 } as const;

/** `unverified` means that the read may be stale, because a replica is unreachable. */
export type Freshness = 'fresh' | 'stale' | 'unverified';

export interface TrueRead {
  readonly attempt: Attempt;
  readonly coordinator: string;
  readonly isSampled: boolean;
  /** Undefined if the read failed. */
  readonly actual: Freshness | undefined;
  /** The result that each level would have had, or undefined for a failure. */
  readonly at: Readonly<Record<Level, { readonly latencyMs: number; readonly freshness: Freshness } | undefined>>;
}

export interface TrueWrite {
  readonly attempt: Attempt;
  /** The latency that each level would have had, or undefined for a failure. */
  readonly at: Readonly<Record<Level, number | undefined>>;
}

/** Returns the gets among `attempts`, which cover one second. */
export function trueReads(ledger: Ledger, ring: Ring, attempts: readonly Attempt[]): TrueRead[] {
  const gets = attempts.filter(({ kind, row }) => kind === 'read' && row !== 'snapshots');
  return gets.map((attempt) => {
    const { key, network } = attempt;
    const [coordinator, beganMs] = [coordinatorOf(attempt), reachedCoordinatorMs(attempt)];
    const replies = ring
      .replicasOf(key)
      .map((node) => ({ node, delayMs: network.delayMs(coordinator, node) }))
      .filter(({ delayMs }) => delayMs < Infinity)
      .sort((a, b) => a.delayMs - b.delayMs)
      .map(({ node, delayMs }) => {
        const record = ledger.copiesOf(node, key).findLast(({ atMs }) => atMs <= beganMs + delayMs)?.record;
        const version = record?.state ? versionName(record.state.version) : undefined;
        return { roundTripMs: 2 * delayMs, ballot: record?.state ? JSON.stringify(record.accepted) : '', version };
      });
    // A key has one writer, so its writes are in order.
    const writes = ledger.attempts.filter(
      (one) => one.key === key && one.kind === 'write' && one.version !== undefined,
    );
    const lastKnown = writes.findLastIndex(
      (write) => acknowledgedMs(write) <= beganMs && network.delayMs(coordinator, coordinatorOf(write)) < Infinity,
    );
    const freshnessOf = (versions: readonly (string | undefined)[]): Freshness => {
      if (writes.findLastIndex(({ version }) => versions.includes(version)) < lastKnown) return 'stale';
      return replies.length === REPLICAS_NEEDED.ALL ? 'fresh' : 'unverified';
    };
    const isBusy =
      gets.filter((one) => coordinatorOf(one) === coordinator).length > SAMPLES_PER_SECOND[ring.nodes.length]!;
    return {
      attempt,
      coordinator,
      isSampled: !isBusy || ledger.hasSampled(coordinator, key, beganMs),
      actual: attempt.error === undefined ? freshnessOf([attempt.version]) : undefined,
      at: perLevel((level) => {
        const heard = replies.slice(0, REPLICAS_NEEDED[level]);
        if (heard.length < REPLICAS_NEEDED[level]) return undefined;
        // Replicas that disagree need a second round for the read repair.
        const rounds = new Set(heard.map(({ ballot }) => ballot)).size > 1 ? 2 : 1;
        return {
          latencyMs: rounds * heard.at(-1)!.roundTripMs,
          freshness: freshnessOf(heard.map(({ version }) => version)),
        };
      }),
    };
  });
}

/** Returns the plain writes among `attempts`. The workloads have so few that all are sampled. */
export function trueWrites(ledger: Ledger, ring: Ring, attempts: readonly Attempt[]): TrueWrite[] {
  return attempts
    .filter(({ isPlainWrite, receipt }) => isPlainWrite && receipt !== undefined)
    .map((attempt) => {
      const { key, network, version, receipt } = attempt;
      // The node that answers an asynchronous write forwards it to the key's first reachable replica.
      const replicas = receipt!.policy === 'PC/EC' && receipt!.level === 'ONE' ? ring.replicasOf(key) : [];
      const coordinator =
        replicas.find((node) => network.delayMs(attempt.node, node) < Infinity) ?? coordinatorOf(attempt);
      const reachedMs = attempt.startMs + network.delayMs(attempt.node, coordinator);
      const latencies = ring
        .replicasOf(key)
        .map((node) => {
          const copy = ledger
            .copiesOf(node, key)
            .find(({ record }) => record?.state && versionName(record.state.version) === version);
          return (copy?.atMs ?? Infinity) + network.delayMs(node, coordinator) - reachedMs;
        })
        .filter((latencyMs) => latencyMs < Infinity)
        .sort((a, b) => a - b);
      return { attempt, at: perLevel((level) => latencies[REPLICAS_NEEDED[level] - 1]) };
    });
}

function coordinatorOf({ node, receipt }: Attempt): string {
  return receipt?.coordinator ?? node;
}

function reachedCoordinatorMs(attempt: Attempt): number {
  return attempt.startMs + attempt.network.delayMs(attempt.node, coordinatorOf(attempt));
}

function acknowledgedMs(attempt: Attempt): number {
  return attempt.endMs - attempt.network.delayMs(coordinatorOf(attempt), attempt.node);
}
