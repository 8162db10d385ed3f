/** Compares Fulcrum with etcd and Redis. Each store runs three servers and one client process. */
import { FULCRUM, FULCRUM_GUARANTEES, THIS_CHECKOUT } from '../compare/checkout.js';
import { compare, type AbsentSide, type Comparison, type PlannedSide } from '../compare/compare.js';
import {
  COMPARED_NAMES,
  COMPARED_WORKLOADS,
  OPEN_LOOP,
  type ComparedName,
  type Guarantees,
  type PeerSelection,
} from '../load/compared-workloads.js';
import { checkComparisonTargets, findRow, type ComparisonTarget } from '../compare/comparison-targets.js';
import { isClientBound, type ComparedRow } from '../compare/comparison.js';
import { buildEtcdGo, ETCD_GO } from '../compare/etcd-go.js';
import { compareAtFixedRate, type FixedRateOptions, type FixedRateRow } from '../compare/fixed-rate.js';
import { installClient, sideNameOf, versionOf, type Peer } from '../compare/peer.js';
import { PEERS } from '../compare/peers.js';

interface PeerOptions extends FixedRateOptions {
  readonly compared?: PeerSelection;
}

export interface PeerRow extends ComparedRow {
  readonly client: string;
  readonly guarantee: string;
  /** Whether the client limited the result, so that the servers may be faster. */
  readonly clientBound: boolean;
}

export interface PeerComparison extends Comparison {
  /** One row per store and case, measured with the store's fastest client for that case. */
  readonly rows: readonly PeerRow[];
  /** The results of the clients that were slower. */
  readonly slowerRows: readonly PeerRow[];
  /** The latencies under an open-loop load, by store and step. */
  readonly openLoop: readonly FixedRateRow[];
  /** Versions of the servers, by name. */
  readonly versions: Readonly<Record<string, string>>;
  /** Versions of the client packages, by name. */
  readonly clients: Readonly<Record<string, string>>;
  /** Stores that are not installed, or that have none of the selected workloads. */
  readonly skipped: readonly AbsentSide[];
}

interface PlannedStore extends PlannedSide, Pick<Peer, 'client' | 'guarantees'> {
  readonly store: string;
}

/** Shorter rounds mostly miss checkpoints and compactions. */
const SUSTAINED_SECONDS = 15;

const target = (call: ComparedName, side: string, bound: number): ComparisonTarget => ({
  ...{ side: FULCRUM, call, concurrency: COMPARED_WORKLOADS[call].concurrency, figure: 'opsPerSecond', bound },
  against: { side, call },
});
const TARGETS = [
  target('put-quorum', 'etcd', 3.4),
  target('put-quorum', 'Redis', 0.4),
  target('put-new', 'etcd', 2),
  target('put-16k', 'etcd', 1.2),
  target('put-op-id', 'etcd', 1.3),
  { ...target('commit-two', FULCRUM, 0.167), against: { side: FULCRUM, call: 'put-quorum' as const } },
  target('get-quorum', 'etcd', 3.9),
  target('get-one', 'Redis', 1),
  target('page', 'etcd', 1),
  target('full-scan', 'etcd', 1),
];

export async function measurePeers(
  options: PeerOptions,
  peers = PEERS,
  buildEtcd = buildEtcdGo,
): Promise<PeerComparison> {
  const { compared: selection = {}, keys } = options;
  const { planned, warnings, ...found } = planStores(selection, peers, buildEtcd);
  if (planned.length === 0)
    throw new Error(
      `Nothing was measured. ${[...found.skipped.map(({ side, reason }) => `${side}: ${reason}.`), ...warnings].join(' ')}`,
    );
  const comparison = await compare(
    planned.filter(({ cases }) => cases.length > 0),
    [],
    options,
    keys,
  );
  const openLoop = await compareAtFixedRate(
    planned
      .filter(({ guarantees }) => runsOpenLoop(guarantees, selection))
      .map((side) => ({ ...side, name: side.store })),
    options,
  );
  const all = comparison.rows.map((row): PeerRow => {
    const { store, client, guarantees } = planned.find(({ name }) => name === row.side)!;
    const guarantee = guarantees[COMPARED_WORKLOADS[row.call].needs]!;
    const clientBound = isClientBound(row, row.side !== ETCD_GO);
    return { ...(row.call === 'full-scan' ? perKey(row, keys) : row), side: store, client, guarantee, clientBound };
  });
  const rows = fastestRows(all);
  const marks = checkComparisonTargets(
    TARGETS.filter((one) => isSelected(one, selection)),
    rows,
  );
  return {
    ...comparison,
    rows,
    slowerRows: all.filter((row) => !rows.includes(row)),
    openLoop: openLoop.rows,
    failures: [...comparison.failures, ...openLoop.failures],
    marks,
    ...found,
    warnings: [...warnings, ...comparison.warnings, ...shortRoundWarnings(rows, options.seconds)],
  };
}

function shortRoundWarnings(rows: readonly PeerRow[], seconds: number): string[] {
  const hasWrites = rows.some(
    ({ call, concurrency }) => concurrency > 1 && COMPARED_WORKLOADS[call].needs.startsWith('put'),
  );
  if (!hasWrites || seconds >= SUSTAINED_SECONDS) return [];
  return [`Rounds of ${seconds} s can overstate write rates. Use --seconds ${SUSTAINED_SECONDS} for sustained rates.`];
}

function runsOpenLoop(guarantees: Guarantees, selection: PeerSelection): boolean {
  return guarantees.getLinearizable !== undefined && includes(selection.workloads, OPEN_LOOP);
}

/** Keeps the fastest row of each store and case. A row without errors beats any row with errors. */
export function fastestRows<Row extends ComparedRow>(rows: readonly Row[]): Row[] {
  const failed = ({ errors }: Row): number => Number(Object.keys(errors).length > 0);
  const ranked = [...rows].sort((a, b) => failed(a) - failed(b) || b.opsPerSecond - a.opsPerSecond);
  return rows.filter((row) => findRow(ranked, row) === row);
}

function planStores(
  selection: PeerSelection,
  peers: readonly Peer[],
  buildEtcd: typeof buildEtcdGo,
): Pick<PeerComparison, 'versions' | 'clients' | 'skipped' | 'warnings'> & { readonly planned: PlannedStore[] } {
  const [versions, clients]: [Record<string, string>, Record<string, string>] = [{}, {}];
  const skipped = new Map<string, AbsentSide>();
  const planned: PlannedStore[] = [];
  const warnings: string[] = [];
  const plan = (store: string, name: string, client: string, guarantees: Guarantees): PlannedStore => ({
    ...{ store, name, client, guarantees },
    ...{ checkout: THIS_CHECKOUT, cases: casesOf(guarantees, selection) },
  });
  if (includes(selection.stores, FULCRUM)) planned.push(plan(FULCRUM, FULCRUM, 'SDK', FULCRUM_GUARANTEES));
  for (const peer of peers.filter(({ name }) => includes(selection.stores, name))) {
    if (peer.name === 'etcd') {
      const built = buildEtcd();
      if ('version' in built) {
        versions[peer.name] = clients[ETCD_GO] = built.version;
        planned.push({ ...plan(peer.name, ETCD_GO, 'Go', peer.guarantees), peer: ETCD_GO });
        continue;
      }
      warnings.push(
        `${built.reason}. The fallback is the installed etcd with a Node.js client, which understates etcd's speed.`,
      );
    }
    const side = plan(peer.name, sideNameOf(peer), peer.client, peer.guarantees);
    const hasWork = side.cases.length > 0 || runsOpenLoop(peer.guarantees, selection);
    const found = hasWork ? findPeer(peer) : { reason: 'it supports none of the selected workloads' };
    if ('reason' in found) {
      skipped.set(found.reason + peer.name, { side: peer.name, reason: found.reason });
      continue;
    }
    versions[peer.name] = found.version;
    Object.assign(clients, peer.clientPackages);
    planned.push({ ...side, peer: side.name });
  }
  return { planned, versions, clients, warnings, skipped: [...skipped.values()] };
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

function casesOf(guarantees: Guarantees, selection: PeerSelection): PlannedSide['cases'] {
  return COMPARED_NAMES.flatMap((call) => {
    const { needs, concurrency, singleCaller } = COMPARED_WORKLOADS[call];
    if (guarantees[needs] === undefined || !includes(selection.workloads, call)) return [];
    const counts = selection.concurrency ?? (singleCaller === true ? [concurrency, 1] : [concurrency]);
    return counts.map((count) => ({ call, concurrency: count }));
  });
}

/** Counts a scan's keys as operations. A round holds few scans, so the rate comes from their median duration. */
function perKey(row: ComparedRow, keys: number): ComparedRow {
  const opsPerSecond = (row.concurrency * keys * 1_000) / row.p50Ms;
  const cost = (micros: number | null): number | null =>
    micros === null ? null : (micros * row.opsPerSecond) / opsPerSecond;
  if (row.opsPerSecond === 0) return row;
  return { ...row, opsPerSecond, clientMicros: cost(row.clientMicros), serverMicros: cost(row.serverMicros) };
}

function isSelected({ side, against, call, concurrency }: ComparisonTarget, selection: PeerSelection): boolean {
  const hasStores = includes(selection.stores, side) && includes(selection.stores, against.side);
  const hasWorkloads = includes(selection.workloads, call) && includes(selection.workloads, against.call);
  return hasStores && hasWorkloads && includes(selection.concurrency, concurrency);
}

function includes<T>(chosen: readonly T[] | undefined, one: T): boolean {
  return chosen === undefined || chosen.includes(one);
}
