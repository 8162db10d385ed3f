/**
 * Decides whether a node may replace its damaged store with an empty one. This is unsafe while the store may hold the
 * last copy of any key.
 */
import { join, relative, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { isDeviceError, isDiskError, isFailedRead } from '../../adapters/disk/disk-errors.js';
import { waitOutDiskErrors, type OutageOptions } from '../../adapters/disk/disk-outage.js';
import { DamagedStore, damagedStore, storeInUse } from '../../adapters/disk/store-failures.js';
import { isPeerReady } from '../../adapters/grpc/admin/peer-probe.js';
import { isStoreInUse } from '../../adapters/salvage/store-lock.js';
import type { Topology } from '../../core/cluster-file/topology.js';
import { permanentRefusal } from '../../core/errors.js';
import type { Layout } from '../../core/members/rebalance-plan.js';
import { Ring, type Membership } from '../../core/placement/ring.js';
import type { Tls } from '../../ports/tls.js';
import { membershipIn } from '../salvage/replica-vote.js';
import { surveySource } from '../salvage/source-survey.js';
import type { MemberDirectory } from './member-directory.js';

const POLL_MS = 500;
/**
 * Delay before the wait for peers is first logged. Peers that start at the same time as this node need a few seconds to
 * become ready without it.
 */
const FIRST_LOG_DELAY_MS = 5_000;
const LOG_PERIOD_MS = 60_000;

interface DamagedStoreOptions extends OutageOptions {
  readonly cluster: string;
  readonly node: string;
  /** Returns the current contents of the cluster file. */
  readonly present: () => Topology;
  readonly directory: Pick<MemberDirectory, 'candidates' | 'layout'>;
  readonly tls?: Tls | undefined;
}

type OpenStore<Store> = (options: { readonly allowsUnreadableValues: boolean }) => Promise<Store>;

/**
 * Opens the store. If the store is damaged, waits until the other nodes can supply its data, and then returns the
 * DamagedStore error instead of throwing it.
 */
export async function openStoreOrAwaitPeers<Store>(
  open: OpenStore<Store>,
  options: DamagedStoreOptions,
): Promise<Store | DamagedStore> {
  const { folder, log, onWait, signal } = options;
  let logAtMs = performance.now() + FIRST_LOG_DELAY_MS;
  const wait = async (reason: string): Promise<void> => {
    if (signal.aborted) throw permanentRefusal('UNAVAILABLE', reason);
    onWait(reason);
    if (performance.now() >= logAtMs) {
      log.error({}, reason);
      logAtMs = performance.now() + LOG_PERIOD_MS;
    }
    await sleep(POLL_MS);
  };
  // Each wait ends with another attempt, because an operator may have repaired the folder.
  for (;;) {
    const found = await openOrFindDamage(open, options);
    if (!(found instanceof DamagedStore)) return found;
    const reasonToWait = await majorityCheck(found, options);
    let reason = await reasonToWait();
    if (reason === undefined) {
      // A salvage may be reading a store that was marked as damaged, and therefore never opened.
      if (await isStoreInUse(join(folder, 'store'))) throw storeInUse(join(folder, 'store'));
      return found;
    }
    // A read error may still pass, and the peers may be waiting for this node.
    if (isDeviceError(found)) await wait(reason);
    else for (; reason !== undefined; reason = await reasonToWait()) await wait(reason);
  }
}

/** An errno counts as damage only if it has persisted on a working disk, and is not limited to values. */
async function openOrFindDamage<Store>(open: OpenStore<Store>, options: OutageOptions): Promise<Store | DamagedStore> {
  const isDamage = (error: unknown): boolean =>
    isFailedRead(error) || (error instanceof DamagedStore && !isDiskError(error, 'unreachable'));
  try {
    return await waitOutDiskErrors(() => open({ allowsUnreadableValues: false }), options).catch((error: unknown) => {
      if (isDeviceError(error) && isDamage(error)) return open({ allowsUnreadableValues: true });
      throw error;
    });
  } catch (error) {
    if (isDamage(error)) return damagedStore(join(options.folder, 'store'), error);
    throw error;
  }
}

/**
 * Returns a function that gives a reason to wait until a majority of the replicas of each of this node's keys is ready.
 * They have then verified their own stores, and hold every write that a majority acknowledged. Throws if the other
 * nodes can never be such a majority.
 */
async function majorityCheck(damage: Error, options: DamagedStoreOptions): Promise<() => Promise<string | undefined>> {
  const { cluster, node, directory, tls } = options;
  const membership = await membershipOf(options);
  const ring = new Ring(membership);
  const peers = ring.othersThan(node);
  const salvage = salvageAdvice(ring, options);
  if (!ring.hasMajorities(node, peers))
    throw permanentRefusal('UNAVAILABLE', `${damage.message} ${noMajorityAdvice(ring, node, salvage)}`, damage);
  const isReady = (peer: string): Promise<boolean> =>
    isPeerReady({ cluster, node: peer }, directory.candidates(peer, membership.addresses?.[peer]), tls);
  return async () => {
    const answers = await Promise.all(peers.map(isReady));
    const ready = peers.filter((_, index) => answers[index]);
    if (ring.hasMajorities(node, ready)) return undefined;
    const absent = peers.filter((peer) => !ready.includes(peer)).join(', ');
    return (
      `${damage.message} It may hold the last copy of some writes, so the node keeps it until enough other nodes are ` +
      `ready, and then recovers from them. Start ${absent}. If they are intact but wait for this node, move ` +
      `${options.folder} away and start this node again. If their disks are damaged or lost too, ${salvage}`
    );
  };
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
