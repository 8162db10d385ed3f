/** Starts a node's components in dependency order and stops them in reverse order. */
import { join } from 'node:path';
import { runningNode, writeRunFile } from '../../../cluster/processes/run-file.js';
import { nodeNamed, type Topology } from '../../core/cluster-file/topology.js';
import { formatAddress, hostOf, parseAddress } from '../../core/cluster-file/address.js';
import { certificateExpiries } from '../../adapters/cluster-file/certificate-files.js';
import { readCreationTime, writeCreationTime } from '../../adapters/disk/creation-time.js';
import { readDamageMarker, openDataFolder, quarantineDamagedData } from '../../adapters/disk/data-folder.js';
import { isDeviceError } from '../../adapters/disk/disk-errors.js';
import { waitOutDiskErrors, type OutageOptions } from '../../adapters/disk/disk-outage.js';
import { FolderStamper } from '../../adapters/disk/folder-stamper.js';
import {
  damagedStore,
  isStoreDamage,
  recordedDamageError,
  storeInUse,
  DamagedStore,
} from '../../adapters/disk/store-failures.js';
import type { WalStore } from '../../node/log/wal-store.js';
import { GrpcLinks } from '../../adapters/grpc/grpc-links.js';
import { startGrpcServer, type GrpcServer } from '../../adapters/grpc/grpc-server.js';
import { metadataCodec } from '../../adapters/disk/metadata-codec.js';
import { recordCodec } from '../../adapters/disk/record-codec.js';
import { replicationCodec } from '../../adapters/wire/replication-codec.js';
import { createMetrics } from '../../adapters/system/metrics.js';
import { systemClock } from '../../adapters/system/system-clock.js';
import { defaultCacheBytes, memoryScale } from '../../adapters/system/machine-memory.js';
import { systemRandom } from '../../adapters/system/system-random.js';
import type { ProcessId } from '../../core/register/ballot.js';
import { COUNTERFACTUAL_SHARE, SCRUB_PERIOD_MS } from '../../core/defaults.js';
import { InvariantViolation } from '../../core/invariants.js';
import { FULL_RECOVERY_ADVICE } from '../../core/live/damage-stats.js';
import { INITIAL_MEMBERSHIP_CONFIG } from '../../core/members/membership-config.js';
import type { NodeStats } from '../../core/live/node-stats.js';
import { certificateExpiry, nodeMetrics, throttledRequests } from '../../edge/status/node-metrics.js';
import { tokenIn } from '../../edge/http-authorization.js';
import { readinessOf, startingReadiness, type NodeIdentity } from '../../edge/status/readiness.js';
import { startStatusServer, type StatusServer } from '../../edge/status/status-server.js';
import { RateLimitedKv } from '../../node/admission/client-admission.js';
import { AuthorizedKv } from '../../node/users/authorized-kv.js';
import type { UserRegistry } from '../../node/users/user-registry.js';
import { Node } from '../../node/node.js';
import { InProcessTransport } from '../../node/in-process-transport.js';
import { ChangeLog } from '../../node/watch/change-log.js';
import { publishHealth } from './grpc-health.js';
import { openStoreOrAwaitPeers } from './damaged-store-guard.js';
import { loadUsers } from './node-users.js';
import type { PersistentMetadata } from '../../node/replica/persistent-metadata.js';
import type { Kv } from '../../ports/kv.js';
import type { Log } from '../../ports/log.js';
import type { Hello } from '../../ports/pipe.js';
import type { LoggedStore, Store } from '../../ports/store.js';
import type { Tls } from '../../ports/tls.js';
import { createPlatform, type NodePlatform } from './node-chaos.js';
import { createFrameReplay } from '../../node/replica/owner-path.js';
import { localNodeVersion } from './node-version.js';
import { MemberDirectory } from './member-directory.js';
import { NodeDisk } from './node-disk.js';
import { addressesOf, registerAddresses } from '../../adapters/cluster-file/local-addresses.js';
import { openNodeStore, type NodeStoreOptions } from './node-store.js';
import type { SecondClusterGuard } from './second-cluster-guard.js';
import { StartupReporter } from './startup-reporter.js';
import { clusterOf, buildClientHello, loadStartupMetadata, type Cluster } from './initial-membership.js';
import { wrapListenErrors, wrapDataFolderErrors } from '../cluster/start-failure.js';
import { packageVersion } from '../package-version.js';

interface AssemblyOptions {
  readonly self: ProcessId;
  /** Absolute path of the cluster file. */
  readonly file: string;
  readonly topology: Topology;
  /** Returns the current contents of the cluster file, which may list nodes added since startup. */
  readonly present: () => Topology;
  /** Absolute path of the data folder. */
  readonly folder: string;
  /** Where the node saves the members that its cluster file lacks. */
  readonly membersCopy: string;
  readonly secondCluster: SecondClusterGuard;
  /** The node's TLS certificate, or undefined for plaintext connections. */
  readonly tls?: Tls | undefined;
  /** The shared secret with which nodes authenticate each other without TLS. */
  readonly secret: Uint8Array;
  readonly log: Log;
  /** Damage that the previous assembly found. The disk may have failed to record it. */
  readonly knownDamage?: DamagedStore | undefined;
  /** Called on a disk failure other than damage, or a violated invariant. The process must exit. */
  readonly onFatal: (error: Error) => void;
  /** Called when this node has been removed from the cluster. */
  readonly onRemoved: () => void;
}

export interface ListeningAddresses {
  readonly address: string;
  readonly http: string;
}

type CleanupStep = () => unknown;

interface CreateNodeDeps {
  readonly store: LoggedStore;
  readonly links: GrpcLinks;
  readonly memory: PersistentMetadata;
  readonly cluster: Cluster;
}

interface GrpcServiceDeps {
  readonly kv: Kv;
  readonly hello: () => Hello;
  readonly users: UserRegistry;
  readonly links: GrpcLinks;
}

export class NodeAssembly {
  /** Resolves when the node must be stopped and assembled again, usually to recover its data from its peers. */
  readonly restartRequest: Promise<undefined>;
  /** Set once the node has halted because its open store is damaged or cannot be read. */
  damage: DamagedStore | undefined;
  #requestRestart!: () => void;
  /** Callbacks that each cut the node off at once, in the order in which they must run. */
  readonly #haltSteps: ((damage: DamagedStore) => void)[] = [];
  readonly #options: AssemblyOptions;
  readonly #identity: NodeIdentity;
  readonly #platform: NodePlatform;
  /** Cleanup callbacks for the completed startup steps, in startup order. */
  readonly #cleanupSteps: CleanupStep[] = [];
  /** Log of recent key changes, streamed to clients that watch keys. */
  readonly #changes: ChangeLog;
  readonly #disk: NodeDisk;
  readonly #directory: MemberDirectory;
  readonly #startup: StartupReporter;
  readonly #memoryScale = memoryScale();
  readonly #abortWaiting = new AbortController();
  #stopping = false;
  #stamper: FolderStamper | undefined;
  #isWalIntact = false;
  #lossEvidence: string | undefined;
  #hasVoted = false;
  /** Transport for in-process clients. Undefined until the node listens. */
  pipes: InProcessTransport | undefined;
  #getPeerRefusals = (): ReadonlyMap<string, string> => new Map();
  /** Saves a change of policy, members or addresses, and notifies the clients. */
  #announce = (): void => undefined;

  constructor(options: AssemblyOptions) {
    const { self, topology } = options;
    this.#options = options;
    this.restartRequest = new Promise((resolve) => (this.#requestRestart = () => resolve(undefined)));
    this.#platform = createPlatform(self.node, topology.chaos === true);
    this.#changes = new ChangeLog(self, systemClock, this.#memoryScale);
    this.#directory = new MemberDirectory({ ...options, node: self.node, onMove: () => this.#announce() });
    this.#startup = new StartupReporter(systemClock, options.log);
    const { measureSpace } = this.#platform;
    this.#disk = new NodeDisk(options.folder, options.log, measureSpace, this.#startup, topology.diskReserveBytes);
    this.#identity = { cluster: topology.name, node: self.node, pid: process.pid, incarnation: self.incarnation };
  }

  /** Resolves once the node listens. On failure, closes all components and throws a StartFailure. */
  async start(): Promise<ListeningAddresses> {
    try {
      return await this.#start();
    } catch (error) {
      await this.stop();
      throw error;
    }
  }

  /**
   * Cancels all waits for disk space or peers. The waiting startup or write then fails, so that the process can exit.
   */
  stopWaiting(): void {
    this.#abortWaiting.abort();
    void this.#disk.stop();
  }

  /** Stops accepting requests, finishes those in flight and closes all components. */
  async stop(): Promise<void> {
    this.#stopping = true;
    await this.#disk.stop();
    for (let step = this.#cleanupSteps.pop(); step !== undefined; step = this.#cleanupSteps.pop()) await step();
  }

  async #start(): Promise<ListeningAddresses> {
    const { self, topology, folder, log } = this.#options;
    // Start the HTTP server first, because an orchestrator's liveness probe would time out while a large store is
    // verified.
    const http = await this.#startHttp().catch((error: unknown) => {
      // If another process already runs this node, saying so is more helpful than "port in use".
      const isRunning = (runningNode(folder)?.pid ?? process.pid) !== process.pid;
      if (isRunning) return wrapDataFolderErrors<never>(Promise.reject(storeInUse(join(folder, 'store'))));
      throw error;
    });
    const store = await this.#openStore();
    this.#startup.reached({ step: 'opening the gRPC port' });
    const memory = await wrapDataFolderErrors(this.#loadMetadata(store));
    const cluster = clusterOf(this.#directory.withSavedMembers(topology), memory, folder);
    const links: GrpcLinks = this.#createLinks(() => node, memory, await this.#loadCreationTime(memory));
    this.#getPeerRefusals = () => links.refusals;
    let usersChanged = (): void => undefined;
    const node: Node = this.#createNode({ store, links, memory, cluster });
    const { clock } = this.#platform;
    const users = await this.#onDisk(() => this.#loadUserRegistry(node, () => usersChanged()));
    const kv = new RateLimitedKv(new AuthorizedKv(node, users), clock, topology.clientLimit);
    const hello = (): Hello =>
      buildClientHello(node, this.#directory.withCurrentAddresses(node.layout), self, topology);
    // The addresses stay registered for as long as the gRPC server answers.
    let unregister: CleanupStep = () => undefined;
    this.#cleanupSteps.push(() => unregister());
    const grpc = await this.#startGrpc(node, { kv, hello, users, links });
    unregister = registerAddresses(this.#options, addressesOf(nodeNamed(topology, self.node)));
    const pipes = (this.pipes = new InProcessTransport({
      kv,
      access: users,
      hello,
      now: node.now,
      clock,
    }));
    this.#cleanupSteps.push(() => pipes.stop());
    const served = [grpc, pipes];
    this.#announce = () => {
      if (node.epochs.config > INITIAL_MEMBERSHIP_CONFIG.epoch) this.#directory.recordLayout(node.layout);
      for (const one of served) one.announce();
    };
    usersChanged = () => served.forEach((one) => one.usersChanged());
    if (this.damage !== undefined) throw this.damage;
    // Clients are cut off first, so that they repeat their calls elsewhere instead of getting this node's errors.
    this.#haltSteps.push(
      () => void grpc.stop(),
      () => pipes.stop(),
      (damage) => node.halt(damage),
    );
    node.start(users);
    this.#disk.startPruning(node.checkRedundancy);
    users.start();
    this.#cleanupSteps.push(() => Promise.resolve(users.stop()));
    // The node stops before the servers do, so that in-flight requests can still be answered.
    this.#cleanupSteps.push(() => node.stop());
    this.#cleanupSteps.push(publishHealth(node, grpc));
    const real = { address: grpc.address, http: `${hostOf(nodeNamed(topology, self.node).http)}:${http.port}` };
    await this.#disk.withSpace(() => writeRunFile(folder, { node: self.node, incarnation: self.incarnation, ...real }));
    this.#reportStatus(http, node, kv, users);
    log.info({ ...real, incarnation: self.incarnation, release: packageVersion() }, 'The node listens');
    return real;
  }

  async #openStore(): Promise<LoggedStore> {
    const { self, topology, folder, log, knownDamage } = this.#options;
    const owner = { folder, cluster: topology.name, node: self.node };
    const dataFolder = await this.#onDisk(() => this.#disk.withSpace(() => openDataFolder(owner)));
    const { onWait, signal } = this.#outageOptions;
    await this.#onDisk(() => this.#options.secondCluster.check(onWait, signal));
    const migration = { log, signal, onProgress: (progress: string) => this.#startup.migrated(progress) };
    const system = { clock: systemClock, random: systemRandom, migration, ...this.#storeOptions() };
    const directory = this.#directory;
    await directory.load();
    const { replicas, nodes } = directory.layout;
    const isOnlyCopy = Math.min(replicas, nodes.length) === 1;
    const wal = {
      frames: createFrameReplay(replicationCodec),
      took: this.#changes.took,
      onFatal: this.#onFailure,
    };
    const options = { ...system, ...wal, folder, log, isOnlyCopy };
    const marker = isOnlyCopy
      ? undefined
      : await waitOutDiskErrors(() => readDamageMarker(folder), this.#outageOptions);
    const damage = knownDamage ?? (marker === undefined ? undefined : recordedDamageError(marker.trim()));
    const open = (more?: Partial<NodeStoreOptions>): Promise<WalStore> =>
      this.#disk.withSpace(() => openNodeStore({ ...options, ...more }));
    const openUnmarked = damage === undefined ? open : () => Promise.reject(damage);
    const lastCopy = { ...this.#options, ...this.#outageOptions, ...owner, directory };
    const real = await wrapDataFolderErrors(
      openStoreOrAwaitPeers(openUnmarked, lastCopy).then((found) =>
        found instanceof DamagedStore ? this.#replaceCorruptStore(open, found) : found,
      ),
    );
    this.#haltSteps.push((reason) => real.refuseWrites(reason));
    this.#isWalIntact = dataFolder.isOriginal && real.isIntact;
    const store = this.#platform.store(real);
    this.#cleanupSteps.push(() => store.close());
    await this.#disk.start(real);
    this.#stamper = new FolderStamper(dataFolder, systemClock, log);
    this.#cleanupSteps.push(() => this.#stamper?.stop());
    return store;
  }

  get #outageOptions(): OutageOptions {
    const { folder, log } = this.#options;
    const onWait = (step: string): void => void (this.#startup.progress = { step });
    return { folder, log, clock: systemClock, onWait, signal: this.#abortWaiting.signal };
  }

  /** Runs a step of the start that reads the data folder, and waits while the disk fails it. */
  #onDisk<T>(step: () => Promise<T>): Promise<T> {
    return wrapDataFolderErrors(waitOutDiskErrors(step, this.#outageOptions));
  }

  /** Makes the store's background tasks report the damage that they find. */
  #storeOptions(): ReturnType<NodeDisk['storeOptions']> {
    const { self, topology } = this.#options;
    const { compaction, ...options } = this.#disk.storeOptions(topology.nodes.findIndex(({ id }) => id === self.node));
    const { monitor } = this.#disk;
    const listener = {
      compacted: (bytes: number) => monitor.compacted(bytes),
      failed: (error: unknown) => (isStoreDamage(error) ? this.#onFailure(error as Error) : monitor.failed(error)),
    };
    return { ...options, compaction: { ...compaction, listener } };
  }

  /** After a halt, the abandoned requests fail on the closed store, which is no new fault. */
  readonly #onFailure = (error: Error): void => {
    const { folder, onFatal } = this.#options;
    if (isStoreDamage(error)) this.#halt(damagedStore(join(folder, 'store'), error));
    else if (this.damage === undefined || error instanceof InvariantViolation) onFatal(error);
  };

  /**
   * Stops voting and serving before it returns. The next assembly then recovers like any start on a damaged store or,
   * after a failed read, verifies the store again.
   */
  #halt(damage: DamagedStore): void {
    const [earlier, isProven] = [this.damage, !isDeviceError(damage)];
    if (earlier !== undefined && !(isProven && isDeviceError(earlier))) return;
    this.damage = damage;
    if (isProven) this.#disk.markDamaged(damage.message);
    if (earlier !== undefined) return;
    this.#stopping = true;
    for (const step of this.#haltSteps) step(damage);
    this.#options.log.error(
      { error: damage.cause ?? damage },
      isProven
        ? `The store needs a full recovery. ${FULL_RECOVERY_ADVICE}`
        : 'The store cannot be read; the node stops serving until it has verified the store again',
    );
    this.#requestRestart();
  }

  /** Moves a corrupt store aside and opens an empty one. The node then recovers its data from its peers. */
  async #replaceCorruptStore(open: () => Promise<WalStore>, error: DamagedStore): Promise<WalStore> {
    const { folder, log } = this.#options;
    const aside = await this.#disk.withSpace(() => quarantineDamagedData(folder));
    log.error(
      { error: error.message, aside },
      'The store is damaged and was moved aside; recovering data from the other nodes',
    );
    this.#lossEvidence = 'its disk was damaged';
    return open();
  }

  /** Loads the node's persistent metadata, flagging possible data loss if the store was corrupt. */
  async #loadMetadata(store: Store): Promise<PersistentMetadata> {
    const memory = await loadStartupMetadata(store, this.#directory, this.#options);
    return { ...memory, lossEvidence: memory.lossEvidence ?? this.#lossEvidence };
  }

  /** Returns when the store was created. A new store gets the current time. */
  #loadCreationTime({ log }: PersistentMetadata): Promise<number> {
    const { folder } = this.#options;
    return this.#onDisk(async () => {
      if (log === undefined) await this.#disk.withSpace(() => writeCreationTime(folder, Date.now()));
      return readCreationTime(folder);
    });
  }

  #createLinks(node: () => Node, memory: PersistentMetadata, createdAtMs: number): GrpcLinks {
    const { self, topology, tls, secret, log } = this.#options;
    return new GrpcLinks({
      cluster: topology.name,
      process: self,
      software: localNodeVersion(),
      epochs: () => node().epochs,
      members: () => node().layout,
      createdAtMs: () => (this.#hasVoted || memory.members !== undefined ? createdAtMs : undefined),
      onNonMember: (caller) =>
        node().checkNonMember(caller, createdAtMs, () => {
          this.#options.secondCluster.record(caller);
          this.#requestRestart();
        }),
      addresses: this.#directory,
      tls,
      secret,
      clock: this.#platform.clock,
      random: systemRandom,
      log,
    });
  }

  #createNode({ store, links, memory, cluster }: CreateNodeDeps): Node {
    const { self, topology, log, onRemoved } = this.#options;
    return new Node({
      self,
      cluster,
      clock: this.#platform.clock,
      random: systemRandom,
      store,
      diskStats: () => this.#disk.monitor.stats,
      diskSpace: this.#disk.space,
      cacheBytesMax: defaultCacheBytes(),
      memoryScale: this.#memoryScale,
      transport: links,
      log,
      isWalIntact: this.#isWalIntact,
      onVote: () => {
        this.#hasVoted = true;
        this.#stamper?.start();
      },
      onFatal: this.#onFailure,
      onDataLoss: (doubt) => {
        log.warn({ doubt }, 'A peer reports that this node has lost data; restarting to recover it');
        this.#requestRestart();
      },
      memory,
      metadataCodec,
      ownerWriteCodec: replicationCodec,
      recordCodec,
      onPolicyState: () => this.#announce(),
      onLayout: () => this.#announce(),
      onSlowNode: () => this.#announce(),
      onRemoved,
      transferLimits: { bytesPerSecond: topology.rebalanceBytesPerSecond },
      scrubPeriodMs: SCRUB_PERIOD_MS,
      onStoreDamage: (what, cause) => this.#halt(recordedDamageError(what, cause)),
      counterfactualShare: topology.counterfactuals ?? COUNTERFACTUAL_SHARE,
    });
  }

  #loadUserRegistry({ own, mint }: Node, changed: () => void): Promise<UserRegistry> {
    const { topology, folder, secret, log } = this.#options;
    const isInsecure = topology.insecure === true;
    return loadUsers(folder, secret, { own, mint, isInsecure, changed, clock: this.#platform.clock, log });
  }

  async #startHttp(): Promise<StatusServer> {
    const { self, topology, tls, log } = this.#options;
    const { listen, http: address, address: grpc, advertise = grpc } = nodeNamed(topology, self.node);
    const { host, port } = parseAddress(address)!;
    const server = startStatusServer({
      host: listen ?? host,
      allowedHosts: [address, grpc, advertise].map(hostOf),
      port,
      health: () => ({ ...this.#identity, uptimeSeconds: Math.round(process.uptime()) }),
      readiness: () => startingReadiness(this.#identity, this.#startup.progress),
      tls,
      log,
    });
    const http = await wrapListenErrors('HTTP', address, server);
    this.#cleanupSteps.push(() => http.close());
    return http;
  }

  #reportStatus(http: StatusServer, node: Node, kv: RateLimitedKv, users: UserRegistry): void {
    http.report({
      readiness: () => readinessOf(this.#identity, this.#stats(node), this.#stopping, this.#getPeerRefusals()),
      live: node.live,
      refusal: (headers) => {
        const who = users.identify({ token: tokenIn(headers), certificate: undefined });
        if ('code' in who) return who;
        return who.grants === undefined ? users.refusal(who, 'read', '') : undefined;
      },
      metrics: createMetrics(() => [
        ...nodeMetrics(this.#withRecoveryState(node.stats())),
        throttledRequests(kv.throttled),
        certificateExpiry({ ...certificateExpiries(this.#options.tls) }),
      ]),
    });
  }

  /** Adds what only the process knows to the node's statistics. */
  #stats(node: Node): NodeStats {
    const stats = node.stats();
    const members = { ...stats.members, layout: this.#directory.withCurrentAddresses(stats.members.layout) };
    return { ...stats, members, certificateExpiresAtMs: certificateExpiries(this.#options.tls) };
  }

  /** Reports a damaged store for as long as the node that has replaced it does not vote. */
  #withRecoveryState(stats: NodeStats): NodeStats {
    if (this.#lossEvidence === undefined || this.#hasVoted) return stats;
    return { ...stats, scrub: stats.scrub && { ...stats.scrub, needsRecovery: true } };
  }

  async #startGrpc(node: Node, { kv, hello, users, links }: GrpcServiceDeps): Promise<GrpcServer> {
    const { self, topology, tls, log } = this.#options;
    const { listen, address } = nodeNamed(topology, self.node);
    const { host, port } = parseAddress(address)!;
    const server = startGrpcServer({
      address: formatAddress({ host: listen ?? host, port }),
      tls,
      kv,
      access: users,
      users,
      hello,
      versions: () => links.versions,
      now: node.now,
      lagMs: node.lagMs,
      admin: node,
      stats: () => this.#stats(node),
      live: node.live,
      changes: this.#changes,
      memoryScale: this.#memoryScale,
      chaos: this.#platform.chaos,
      mint: node.mint,
      chooseSlot: node.chooseSlot,
      link: (call) => links.accept(call),
      linkProblem: (peer, at) => links.linkProblem(peer, at),
      clock: this.#platform.clock,
      log,
    });
    const grpc = await wrapListenErrors('gRPC', address, server);
    this.#cleanupSteps.push(() => grpc.stop());
    this.#cleanupSteps.push(() => this.#changes.stop());
    return grpc;
  }
}
