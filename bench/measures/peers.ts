/** Compares Fulcrum with Redis, etcd and NATS. Each store runs three servers and uses its standard Node.js client. */
import { THIS_CHECKOUT } from '../compare/checkout.js';
import {
  compare,
  type AbsentSide,
  type CompareOptions,
  type Comparison,
  type PlannedSide,
} from '../compare/compare.js';
import type { ComparisonTarget } from '../compare/comparison-targets.js';
import type { ComparedCase } from '../compare/comparison.js';
import { comparisonLines } from '../compare/comparison-report.js';
import { installClient, versionOf, type Peer } from '../compare/peer.js';
import { PEERS } from '../compare/peers.js';

interface PeerComparison extends Comparison {
  /** Versions of the servers, by name. */
  readonly versions: Readonly<Record<string, string>>;
  /** Stores whose server or client is not installed. */
  readonly skipped: readonly AbsentSide[];
}

const SELF = 'Fulcrum';
const CONCURRENCY = [64, 256];
/** The durability or consistency guarantee of each Fulcrum call. */
const GUARANTEES = {
  'put-quorum': 'synced to disk on two of three nodes, linearizable',
  'get-quorum': 'linearizable',
  'get-one': 'read from one replica, may be stale',
};

const mark = (call: keyof typeof GUARANTEES, side: string, other: string, bound: number): ComparisonTarget => ({
  ...{ side: SELF, call, concurrency: 256, figure: 'opsPerSecond', bound },
  against: { side, call: other },
});
const TARGETS = [
  mark('put-quorum', 'etcd', 'put', 8),
  mark('put-quorum', 'NATS', 'put', 2),
  mark('put-quorum', 'Redis', 'put', 0.4),
  mark('get-quorum', 'etcd', 'get', 20),
  mark('get-one', 'Redis', 'get', 1),
];

export async function measurePeers(options: CompareOptions, peers = PEERS): Promise<PeerComparison> {
  const versions: Record<string, string> = {};
  const skipped: AbsentSide[] = [];
  const sides: PlannedSide[] = [{ name: SELF, checkout: THIS_CHECKOUT, cases: casesOf(GUARANTEES) }];
  for (const peer of peers) {
    const { name, promises } = peer;
    const found = findPeer(peer);
    if ('reason' in found) {
      skipped.push({ side: name, reason: found.reason });
      continue;
    }
    versions[name] = found.version;
    sides.push({ name, peer: name, checkout: THIS_CHECKOUT, cases: casesOf(promises) });
  }
  const compared = await compare(sides, TARGETS, options);
  return { ...compared, versions, skipped };
}

function findPeer(peer: Peer): { readonly version: string } | { readonly reason: string } {
  const version = versionOf(peer);
  if (version === undefined) return { reason: `${peer.program} is not installed (Debian: ${peer.debianPackage})` };
  try {
    installClient(peer);
    return { version };
  } catch (error) {
    return { reason: error instanceof Error ? error.message : String(error) };
  }
}

function casesOf(promises: Readonly<Record<string, string>>): Omit<ComparedCase, 'side'>[] {
  return CONCURRENCY.flatMap((concurrency) => Object.keys(promises).map((call) => ({ call, concurrency })));
}

export function peersLines(comparison: PeerComparison): string[] {
  const { versions, skipped } = comparison;
  const promises = new Map(PEERS.map((peer) => [peer.name, peer.promises]));
  const clients = PEERS.filter(({ name }) => name in versions).flatMap(({ clientPackages }) =>
    Object.entries(clientPackages).map(([name, version]) => `${name} ${version}`),
  );
  return comparisonLines(comparison, {
    about: [
      `Servers: ${Object.entries(versions)
        .map((named) => named.join(' '))
        .join(', ')}; clients: ${clients.join(', ')}.`,
      'Each store runs three server processes on loopback, and one client process with the same load generator.',
      ...skipped.map(({ side, reason }) => `SKIPPED: ${side}: ${reason}`),
    ],
    column: ['guarantee', ({ side, call }) => (promises.get(side) ?? GUARANTEES)[call as 'put-quorum']],
  });
}
