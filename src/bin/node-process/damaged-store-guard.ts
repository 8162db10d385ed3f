/**
 * Decides whether a node may replace its damaged store with an empty one. This is unsafe while the store may hold the
 * last copy of any key.
 */
import { join, relative, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { DamagedStore, openWithRereads, storeInUse } from '../../adapters/disk/store-failures.js';
import { isServing } from '../../adapters/grpc/admin/health-check.js';
import { isStoreInUse } from '../../adapters/salvage/store-lock.js';
import type { Topology } from '../../core/cluster-file/topology.js';
import { permanentRefusal } from '../../core/errors.js';
import type { Layout } from '../../core/members/rebalance-plan.js';
import { Ring, type Membership } from '../../core/placement/ring.js';
import type { Log } from '../../ports/log.js';
import type { Tls } from '../../ports/tls.js';
import { membershipIn } from '../salvage/replica-vote.js';
import { surveySource } from '../salvage/source-survey.js';
import type { MemberDirectory } from './member-directory.js';

const POLL_MS = 500;
const PROBE_TIMEOUT_MS = 2_000;
/**
 * Delay before the wait for peers is first logged. Peers that start at the same time as this node need a few seconds to
 * become ready without it.
 */
const FIRST_LOG_DELAY_MS = 5_000;
const LOG_PERIOD_MS = 60_000;

interface DamagedStoreOptions {
  readonly node: string;
  readonly folder: string;
  /** Returns the current contents of the cluster file. */
  readonly present: () => Topology;
  readonly directory: MemberDirectory;
  readonly tls?: Tls | undefined;
  readonly log: Log;
  /** Receives the reason for the wait, with the operator's options. */
  readonly onWait: (reason: string) => void;
  /** Ends the wait with an error. */
  readonly signal: AbortSignal;
}

/**
 * Opens the store. If the store is damaged, waits until the other nodes can supply its data, and then returns the
 * DamagedStore error instead of throwing it.
 */
export async function openStoreOrAwaitPeers<Store>(
  open: () => Promise<Store>,
  options: DamagedStoreOptions,
): Promise<Store | DamagedStore> {
  const attempt = (): Promise<Store | DamagedStore> =>
    openWithRereads(options.folder, open).catch((error: unknown) => {
      if (error instanceof DamagedStore) return error;
      throw error;
    });
  const found = await attempt();
  const hasWaited = found instanceof DamagedStore && (await awaitIntactMajority(found, options));
  // During a wait, an operator may have repaired the folder.
  const latest = hasWaited ? await attempt() : found;
  // A salvage may be reading a store that was marked as damaged, and therefore never opened.
  const store = join(options.folder, 'store');
  if (latest instanceof DamagedStore && (await isStoreInUse(store))) throw storeInUse(store);
  return latest;
}

/**
 * Resolves once a majority of the replicas of each of this node's keys is serving. They have then verified their own
 * stores, and hold every write that a majority acknowledged. Throws if the other nodes can never be such a majority.
 * Returns whether it had to wait.
 */
async function awaitIntactMajority(damage: Error, options: DamagedStoreOptions): Promise<boolean> {
  const { node, directory, tls, log, signal } = options;
  const membership = await membershipOf(options);
  const ring = new Ring(membership);
  const peers = ring.othersThan(node);
  const salvage = salvageAdvice(ring, options);
  if (!ring.hasMajorities(node, peers))
    throw permanentRefusal('UNAVAILABLE', `${damage.message} ${noMajorityAdvice(ring, node, salvage)}`, damage);
  const isPeerServing = async (peer: string): Promise<boolean> => {
    // A health check does not name the node that answers, so an address that the peer has left must not count.
    const [address] = directory.candidates(peer, membership.addresses?.[peer]);
    return address !== undefined && isServing(address, { tls }, PROBE_TIMEOUT_MS);
  };
  let logAtMs = performance.now() + FIRST_LOG_DELAY_MS;
  for (let hasWaited = false; ; hasWaited = true) {
    const answers = await Promise.all(peers.map(isPeerServing));
    const serving = peers.filter((_, index) => answers[index]);
    if (ring.hasMajorities(node, serving)) return hasWaited;
    const absent = peers.filter((peer) => !serving.includes(peer)).join(', ');
    const reason =
      `${damage.message} It may hold the last copy of some writes, so the node keeps it until enough other nodes are ` +
      `ready, and then recovers from them. Start ${absent}. If they are intact but wait for this node, move ` +
      `${options.folder} away and start this node again. If their disks are damaged or lost too, ${salvage}`;
    if (signal.aborted) throw permanentRefusal('UNAVAILABLE', reason, damage);
    options.onWait(reason);
    if (performance.now() >= logAtMs) {
      log.error({}, reason);
      logAtMs = performance.now() + LOG_PERIOD_MS;
    }
    await sleep(POLL_MS);
  }
}

/** Reads the membership from the damaged store if possible, and otherwise returns the last known one. */
async function membershipOf({ folder, directory, log }: DamagedStoreOptions): Promise<Membership & Partial<Layout>> {
  const stored = await surveySource(folder).then(
    ({ metadata }) => membershipIn(metadata),
    (error: unknown) => {
      log.warn({ error }, 'The stored membership cannot be read; using the last known one');
      return undefined;
    },
  );
  return stored ?? directory.layout;
}

function noMajorityAdvice(ring: Ring, node: string, salvage: string): string {
  if (ring.replicas === 1) return `No other node has a copy of its keys. Restore a backup, or ${salvage}`;
  return (
    'The other replicas are not a majority without it. If they are intact, run "npx fulcrum members --accept-loss ' +
    `${node}", move this folder away and start the node again. Otherwise ${salvage}`
  );
}

function salvageAdvice({ nodes }: Ring, { node, folder, present }: DamagedStoreOptions): string {
  const pathOf = (id: string): string => present().nodes.find((one) => one.id === id)?.folder ?? id;
  // On several machines, all nodes may use the same path.
  const isShared = (id: string): boolean => id !== node && pathOf(id) === pathOf(node);
  const folderOf = (id: string): string => (isShared(id) ? id : resolve(folder, relative(pathOf(node), pathOf(id))));
  const command = `npx fulcrum salvage ${nodes.map((id) => shellQuote(folderOf(id))).join(' ')} --to salvaged`;
  return nodes.length === 1
    ? `save every readable record with: ${command}`
    : `stop all nodes, bring their data folders to one machine, and save every readable record with: ${command}`;
}

function shellQuote(path: string): string {
  return /^[\w./-]+$/.test(path) ? path : `'${path.replaceAll("'", `'\\''`)}'`;
}
