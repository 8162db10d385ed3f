/** A simulated machine that runs a real node. Its disk and clock persist across process restarts. */
import type { RefusedChange } from '../../../src/ports/admin.js';
import type { Caller } from '../../../src/ports/kv.js';
import type { Ballot, Micros } from '../../../src/core/register/ballot.js';
import type { Layout, ConfigChange } from '../../../src/core/members/rebalance-plan.js';
import type { DamageStats, ScrubStep } from '../../../src/core/live/damage-stats.js';
import type { SlowNode } from '../../../src/core/peers/slow-node.js';
import { Ring } from '../../../src/core/placement/ring.js';
import type { Policy, PolicyState } from '../../../src/core/policy.js';
import type { Reply, Request } from '../../../src/core/requests/request.js';
import { metadataCodec } from '../../../src/adapters/disk/metadata-codec.js';
import { recordCodec } from '../../../src/adapters/disk/record-codec.js';
import { replicationCodec } from '../../../src/adapters/wire/replication-codec.js';
import type { PersistentMetadata } from '../../../src/node/replica/persistent-metadata.js';
import { Node } from '../../../src/node/node.js';
import type { NodeOptions } from '../../../src/node/node-options.js';
import { ChangeLog } from '../../../src/node/watch/change-log.js';
import type { LiveSource, PolicyStep } from '../../../src/ports/admin.js';
import { UNLIMITED_SPACE } from '../../../src/ports/disk-space.js';
import type { Log } from '../../../src/ports/log.js';
import type { NonMember, PeerTransport } from '../../../src/ports/peers.js';
import type { LoggedStore } from '../../../src/ports/store.js';
import type { Observer } from '../checkers/observer.js';
import { checkSavedSummary } from '../checkers/saved-summary.js';
import { Violation } from '../checkers/violation.js';
import { addressesOf } from '../../node/test-cluster.js';
import type { NodeSettings } from '../plan/node-settings.js';
import { Prng } from '../plan/prng.js';
import type { Host, Scheduler, SimEvent } from './scheduler.js';
import { clockOf, type MachineClock } from './sim-clock.js';
import type { SimDisk } from './sim-disk.js';
import type { SimNetwork } from './sim-network.js';
import type { Zones } from '../../../src/core/placement/zones.js';
import {
  INITIAL_MEMBERSHIP_CONFIG,
  initialConfigOf,
  lostNodesIn,
} from '../../../src/core/members/membership-config.js';

export interface SimNodeOptions {
  readonly name: string;
  readonly seed: number;
  readonly cluster: { readonly nodes: readonly string[]; readonly replicas: number; readonly policy: Policy };
  /** The zones in the cluster file. */
  readonly zones?: Zones | undefined;
  readonly cacheBytesMax: number;
  readonly createdKeysMax: number | undefined;
  readonly settings: NodeSettings;
  /** The minimum age of a tombstone before it can be purged. */
  readonly graceMs: number;
  readonly scheduler: Scheduler;
  readonly network: SimNetwork;
  readonly disk: SimDisk;
  readonly clock: MachineClock;
  readonly observer: Observer;
}

/** A membership configuration and its epoch. */
export interface MembershipView {
  readonly epoch: number;
  readonly layout: Layout;
}

class Process implements Host {
  dead = false;
  isBlocked = false;
  isStopped = false;
  kept: SimEvent[] = [];
  node: Node | undefined;
  changes: ChangeLog | undefined;
  /** The number of membership requests that this process has not answered yet. */
  openChanges = 0;
  hasVoted = false;

  get paused(): boolean {
    return this.isBlocked || this.isStopped;
  }

  keep(event: SimEvent): void {
    this.kept.push(event);
  }
}

const SILENT: Log = { debug: nothing, info: nothing, warn: nothing, error: nothing };

export class SimNode {
  /** Why a real node would have exited. The cluster throws it again, in case the node's code has caught it. */
  fatal: Error | undefined;
  readonly name: string;
  readonly clock: MachineClock;
  readonly disk: SimDisk;
  readonly space = { ...UNLIMITED_SPACE };
  readonly #options: SimNodeOptions;
  #process: Process | undefined;
  #lastMembershipView: MembershipView | undefined;
  #startCount = 0;
  /** Caches the hash ring for the latest membership, because the invariant checker needs the ring on every write. */
  #ring: { readonly name: string; readonly ring: Ring } | undefined;
  /** Whether the node has become a voter since its disk was last replaced. */
  hasVoted = false;
  /** The cluster file for the next start. */
  clusterFile: SimNodeOptions['cluster'];
  /** Whether the node has stopped because it founded a second cluster. */
  isSecondCluster = false;
  /** When the node's store was created, which a real node keeps in a file beside the store. */
  createdAtMs = 0;
  /** Called whenever the node would tell its clients about a slow node. */
  onSlowNode: ((slowNode: string | undefined) => void) | undefined;

  constructor(options: SimNodeOptions) {
    this.clusterFile = options.cluster;
    this.#options = options;
    this.name = options.name;
    this.clock = options.clock;
    this.disk = options.disk;
  }

  /** Whether the node accepts requests. False during WAL recovery. */
  get running(): boolean {
    return this.#process?.node !== undefined;
  }

  get paused(): boolean {
    return this.#process?.paused === true;
  }

  /** The running node's log of changed keys, which feeds watches. */
  get changes(): ChangeLog | undefined {
    return this.#process?.changes;
  }

  /** The running node's statistics. */
  get live(): LiveSource | undefined {
    return this.#process?.node?.live;
  }

  get host(): Host | undefined {
    return this.#process;
  }

  /** Starts a node process on the existing disk, with a new random process id (incarnation). */
  start(): void {
    if (this.#process !== undefined) return;
    const { disk, cluster } = this.#options;
    this.#startCount += 1;
    const process = new Process();
    this.#process = process;
    const clock = clockOf(this.clock, process);
    process.changes = new ChangeLog({ node: this.name, incarnation: String(this.#startCount) }, clock);
    const opening = { clock, took: process.changes.took, log: SILENT, policy: cluster.policy };
    disk.open(process, opening, (store, memory) => this.#run(process, store, memory));
  }

  #run(process: Process, store: LoggedStore, memory: PersistentMetadata): void {
    const { name, seed, zones, cacheBytesMax, graceMs, settings, observer } = this.#options;
    const random = new Prng(seed, `node/${name}/${this.#startCount}`);
    const self = { node: name, incarnation: random.hex64() };
    if (memory.log === undefined) this.createdAtMs = this.clock.physicalMicros() / 1_000;
    const transport = this.#attach(process, self, memory);
    const file = this.#ownFile();
    const membershipConfig =
      memory.membershipConfig === INITIAL_MEMBERSHIP_CONFIG
        ? initialConfigOf({ ...file, zones })
        : memory.membershipConfig;
    checkSavedSummary(
      store,
      this.disk,
      () => new Ring({ ...(membershipConfig.layout ?? file), lost: lostNodesIn(membershipConfig) }),
    );
    process.node = new Node({
      self,
      cluster: file,
      clock: clockOf(this.clock, process),
      random,
      store,
      transport: this.#withStartupChecks(transport, store, memory),
      diskSpace: this.space,
      log: SILENT,
      cacheBytesMax,
      createdKeysMax: this.#options.createdKeysMax,
      makesClaims: settings.makesClaims,
      forwardsWrites: settings.forwardsWrites,
      windowSize: settings.windowSize,
      historyEntriesMax: settings.historyEntriesMax,
      trustsOwnClock: settings.trustsOwnClock,
      counterfactualShare: settings.counterfactualShare,
      scrubPeriodMs: settings.scrubPeriodMs,
      tombstoneGraceMs: graceMs,
      metadataCodec,
      ownerWriteCodec: replicationCodec,
      recordCodec,
      memory: { ...memory, membershipConfig },
      isWalIntact: this.disk.isOriginal,
      onVote: () => this.#voted(process),
      onSlowNode: () => this.onSlowNode?.(process.node?.slowNode),
      onPolicyState: (policyState) => observer.policyStateChanged(name, policyState),
      onFatal: (error) => {
        throw (this.fatal = error);
      },
      onRemoved: () => this.crash(),
      onDataLoss: () => this.#restart(),
    });
    process.node.start();
  }

  #attach(process: Process, self: NodeOptions['self'], memory: PersistentMetadata): PeerTransport {
    const { name, network } = this.#options;
    const members = Object.keys(memory.membershipConfig.layout?.addresses ?? addressesOf(this.clusterFile.nodes));
    const peers = new Set(members.filter((id) => id !== name));
    return network.attach({
      host: process,
      process: self,
      epoch: () => process.node?.epochs.policy ?? 0,
      receiver: undefined,
      peers,
      membership: () => ({
        members: process.node!.layout.nodes,
        createdAtMs: process.hasVoted || memory.members !== undefined ? this.createdAtMs : undefined,
      }),
      onNonMember: (caller) => this.calledByNonMember(caller),
    });
  }

  #restart(): void {
    this.crash();
    this.start();
  }

  /** A joining machine's cluster file also lists the machine itself. */
  #ownFile(): NodeOptions['cluster'] {
    const nodes = [...new Set([...this.clusterFile.nodes, this.name])];
    return { ...this.clusterFile, nodes, addresses: addressesOf(nodes) };
  }

  calledByNonMember(caller: NonMember): void {
    this.#process?.node?.checkNonMember(caller, this.createdAtMs, () => {
      this.isSecondCluster = true;
      this.crash();
    });
  }

  #voted(process: Process): void {
    if (process.hasVoted) throw new Violation('a process becomes a voter at most once', this.name);
    process.hasVoted = true;
    this.hasVoted = true;
    this.disk.isOriginal = true;
  }

  /**
   * Wraps the transport to check two startup rules on every message, because breaking them rarely causes a visible lost
   * write (docs/protocol.md rule 2). A non-voting node must not coordinate requests, since it would count its own copy
   * towards the quorum. A node must not write before peers confirm the length of its write-ahead log, since new entries
   * could hide a truncation.
   */
  #withStartupChecks(transport: PeerTransport, store: LoggedStore, memory: PersistentMetadata): PeerTransport {
    let unproven = memory.log === undefined ? undefined : store.position;
    const send: PeerTransport['send'] = (to, frame) => {
      if (this.phase !== 'asking') unproven = undefined;
      if (unproven !== undefined && store.position > unproven)
        throw new Violation(
          'a node writes nothing before peers confirm its WAL position',
          `the WAL position of ${this.name} advanced from ${unproven} to ${store.position}`,
        );
      if (frame.kind !== 'heartbeat' && frame.kind !== 'repair' && this.phase !== 'voting')
        throw new Violation(
          'only voters coordinate requests',
          `${this.name} sent a ${frame.kind} request while in the non-voting phase "${this.phase}"`,
        );
      transport.send(to, frame);
    };
    return { ...transport, send };
  }

  crash(): void {
    const process = this.#process;
    if (process === undefined) return;
    this.#lastMembershipView = this.membershipView;
    process.dead = true;
    this.#process = undefined;
    this.disk.crash();
    this.#options.network.detach(this.name);
  }

  /** Stops the node as SIGTERM does, and ends its process. */
  async stop(): Promise<void> {
    await this.#process?.node?.stop();
    this.crash();
  }

  pause(): void {
    if (this.#process !== undefined) this.#process.isBlocked = true;
  }

  resume(): void {
    if (this.#process !== undefined) this.#process.isBlocked = false;
    this.#runKeptEvents();
  }

  /** Stops and continues the process as signals do, whether or not it is paused too. */
  setStopped(isStopped: boolean): void {
    if (this.#process !== undefined) this.#process.isStopped = isStopped;
    this.#runKeptEvents();
  }

  #runKeptEvents(): void {
    const process = this.#process;
    if (process === undefined || process.paused) return;
    const kept = process.kept;
    process.kept = [];
    for (const event of kept) this.#options.scheduler.again(event);
  }

  /** Delivers a client request. `done` is never called if the process is down or crashes first. */
  execute(request: Request, done: (reply: Reply) => void, caller?: Caller): void {
    const node = this.#process?.node;
    const answered = (reply: Reply): void => {
      this.#options.observer.answered(this.name, request, reply);
      done(reply);
    };
    const seen = request.kind === 'get' ? node?.tryLocalRead(request) : undefined;
    if (seen === undefined) node?.execute(request, answered, caller);
    else answered(seen);
  }

  /** Runs a request as the node itself, which may write reserved keys and send the steps of a transaction. */
  executeInternal(request: Request, done: (reply: Reply) => void): void {
    this.#process?.node?.own.execute(request, done);
  }

  /** Tries to purge the key's tombstone. `done` is never called if the node is down. */
  collect(key: string, done: (collected: boolean) => void): void {
    this.#process?.node?.collect(key, done);
  }

  scrub(report: (step: ScrubStep) => void): void {
    this.#process?.node?.scrub(report);
  }

  /** The running node's counts of damaged records. */
  get damage(): DamageStats | undefined {
    return this.#process?.node?.stats().damage;
  }

  get slowNode(): SlowNode | undefined {
    return this.#process?.node?.stats().slowNode;
  }

  get lagMs(): number {
    return this.#process?.node?.lagMs() ?? 0;
  }

  get queueingDelayMs(): number {
    return this.#process?.node?.stats().queueingDelayMs ?? 0;
  }

  changePolicy(policy: Policy, report: (step: PolicyStep) => void): void {
    this.#process?.node?.changePolicy(policy, report);
  }

  /** The node's policy state, or undefined if the node is down. */
  get policyState(): PolicyState | undefined {
    return this.#process?.node?.policyState;
  }

  get phase(): string {
    return this.#process?.node?.memberStatus.phase ?? 'down';
  }

  /** The last membership configuration known to this node, or undefined if it never started. */
  get membershipView(): MembershipView | undefined {
    const node = this.#process?.node;
    return node === undefined ? this.#lastMembershipView : { epoch: node.epochs.config, layout: node.layout };
  }

  changeMembers(change: ConfigChange, done: (refused: RefusedChange | undefined) => void): void {
    const process = this.#process;
    if (process?.node === undefined) return;
    process.openChanges += 1;
    process.node.changeMembers(change, (refused) => {
      process.openChanges -= 1;
      done(refused);
    });
  }

  get hasOpenChanges(): boolean {
    return (this.#process?.openChanges ?? 0) > 0;
  }

  /** Whether this node is a voter for the key in its own view of the membership. */
  keeps(key: string): boolean {
    const layout = this.membershipView?.layout;
    if (layout === undefined) return true;
    const name = JSON.stringify(layout);
    if (this.#ring?.name !== name) this.#ring = { name, ring: new Ring(layout) };
    return this.#ring.ring.replicasOf(key).includes(this.name);
  }

  /** Whether this node considers node `id` reachable. */
  reaches(id: string): boolean {
    return id === this.name || this.#process?.node?.reaches(id) === true;
  }

  /** Whether /readyz would answer 200. */
  get isReady(): boolean {
    return this.#process?.node?.ready() === true;
  }

  /** Whether this node serves requests and considers every member reachable. */
  get reachesAll(): boolean {
    const node = this.#process?.node;
    return node?.canServe() === true && node.layout.nodes.every((id) => this.reaches(id));
  }

  /** Returns the time that the node reports to clients. */
  now(): Micros {
    return this.#process?.node?.now() ?? this.clock.physicalMicros();
  }

  mint(key: string): Ballot | undefined {
    return this.#process?.node?.mint(key);
  }
}

function nothing(): void {
  // Discard the node's log output, because the simulation keeps its own event log.
}
