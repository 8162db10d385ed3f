/** The client's pool of node connections. Discovers nodes, tracks membership and policy, and routes calls. */
import { ISOLATED_NODE_RETRY_MS } from '../../core/defaults.js';
import { quoteThrown, type ErrorDetails, type FulcrumError } from '../../core/errors.js';
import { majority } from '../../core/level.js';
import { coordinatorOrder } from '../../core/peers/slow-node.js';
import { Ring } from '../../core/placement/ring.js';
import type { Policy } from '../../core/policy.js';
import type { Hello } from '../../ports/pipe.js';
import type { CallAttempt, Call, AttemptChannel } from '../call.js';
import type { ClockRoundTrip } from '../../core/peers/clock-offset.js';
import type { ClusterClock } from '../cluster-clock.js';
import type { NodeMetrics } from '../metrics.js';
import type { BreakerState, CircuitBreakerOptions } from '../resilience/circuit-breaker.js';
import { Balancer, reportFailover, type BalancerOptions } from './balancer.js';
import { viewOf, type ClusterView } from './cluster-view.js';
import { PipeHeartbeat } from './heartbeat.js';
import { InitialConnection } from './initial-connection.js';
import { NodeChannel, type NodeChannelOwner, type NodeChannelDeps, type NodeEndpoint } from './node-channel.js';
import { openBreakersOf, describeProblems, isHealthy, isUsable, retryAfterMs } from './node-health.js';
import { SlowChannels } from './slow-channels.js';
import * as failures from '../failures.js';

export interface SeedNode {
  /** The node's ID. If it is set, the client follows address changes that the cluster advertises. */
  readonly id?: string | undefined;
  /** The node's client address, as host:port. */
  readonly address: string;
}

export interface NodesSettings extends BalancerOptions {
  readonly given: readonly SeedNode[];
  /** Whether to connect to advertised nodes that are not in `given`. */
  readonly discover: boolean;
  readonly breaker: CircuitBreakerOptions;
}

/** One node's circuit breaker as this client sees it. */
export interface NodeBreaker {
  readonly node: string;
  /** The breaker's state. Its times are on the clock of `performance.now()`. */
  readonly state: BreakerState;
  /** Milliseconds until the breaker allows a call, or 0 if it does now. */
  readonly retryAfterMs: number;
}

export class NodePool implements NodeChannelOwner {
  readonly #options: NodesSettings;
  readonly #deps: NodeChannelDeps;
  readonly #clusterClock: ClusterClock;
  readonly #channels: NodeChannel[] = [];
  readonly #channelsByNodeId = new Map<string, NodeChannel>();
  readonly #balancer: Balancer;
  readonly #slowChannels: SlowChannels;
  readonly #heartbeat: PipeHeartbeat;
  readonly #initialConnection: InitialConnection;
  /** Caches the connections of each replica set, keyed by the identity of the array that the ring returns. */
  readonly #channelsByReplicaSet = new Map<readonly string[], readonly NodeChannel[]>();
  /** True if any node's circuit breaker is open or half-open. */
  #isBreakerTripped = false;
  /** The newest cluster description, or undefined until a node has responded. */
  #clusterInfo: Hello | undefined;
  #ring = new Ring({ nodes: [], replicas: 0 });

  /** @param onSetAside - called when the nodes have set one of them aside, after routing has changed */
  constructor(
    options: NodesSettings,
    deps: NodeChannelDeps,
    time: ClusterClock,
    onSetAside: (pipe: NodeChannel) => void,
  ) {
    this.#options = options;
    this.#deps = deps;
    this.#clusterClock = time;
    this.#balancer = new Balancer(options, deps.random, deps.linger);
    this.#initialConnection = new InitialConnection(deps.clock, () => this.#channels);
    this.#slowChannels = new SlowChannels({
      clock: deps.clock,
      zone: options.zone,
      ring: () => this.#ring,
      channels: this.#channels,
      onChange: () => this.#channelsByReplicaSet.clear(),
      onSetAside,
    });
    this.#heartbeat = new PipeHeartbeat(deps.clock, () => [time, this.#slowChannels, ...this.#channels]);
    for (const { id, address } of options.given) this.#add({ id, address, fixed: id === undefined });
  }

  /** Resolves when the reachable nodes are connected. Rejects with UNAVAILABLE if none is reachable. */
  connect(): Promise<void> {
    const contact = this.#initialConnection.wait();
    for (const pipe of [...this.#channels]) pipe.start();
    this.#heartbeat.start();
    return contact;
  }

  stop(reason: Error): void {
    this.#heartbeat.stop();
    for (const pipe of this.#channels) pipe.stop(reason);
  }

  get clusterClock(): ClusterClock {
    return this.#clusterClock;
  }

  /** The current view of the cluster. Available after `connect` has resolved. */
  get view(): ClusterView {
    return viewOf(this.#requireClusterInfo(), (id) => this.#channelsByNodeId.get(id));
  }

  /** Undefined until a node has responded. */
  get clusterName(): string | undefined {
    return this.#clusterInfo?.cluster;
  }

  get policy(): Policy {
    return this.#requireClusterInfo().policy;
  }

  /** Every cluster member, with its connection if this client has one. */
  get members(): readonly { readonly id: string; readonly pipe: NodeChannel | undefined }[] {
    return this.#requireClusterInfo().nodes.map(({ id }) => ({ id, pipe: this.#channelsByNodeId.get(id) }));
  }

  get isExternal(): boolean {
    return this.#clusterInfo?.isExternal === true;
  }

  /** The hash ring that maps keys to replicas. */
  get ring(): Ring {
    return this.#ring;
  }

  /** A counter that increases with every membership change. */
  get membersEpoch(): number {
    return this.#requireClusterInfo().membersEpoch;
  }

  /** Whether the client has been connected, and has lost every connection. */
  get hasLostAll(): boolean {
    return this.#clusterInfo !== undefined && !this.#channels.some(({ open }) => open);
  }

  /** Returns the node for the call's next attempt, or undefined if none is usable (see `refusal`). */
  route(call: Call, nowMs: number): AttemptChannel | undefined {
    if (call.target !== null) return isUsable(call.target, nowMs) ? call.target : undefined;
    const replicas = this.#replicasOf(call);
    if (this.#isBreakerTripped && this.#findReplicaShortage(call, nowMs) !== undefined) return undefined;
    const picked = this.#balancer.pick(call, replicas, this.#channels, nowMs);
    const isReordered = replicas.at(-1)?.isSlow === true && replicas.at(-1)!.id === this.#ring.replicasOf(call.key)[0];
    if (call.last === null && picked !== undefined)
      reportFailover(this.#deps.events, replicas.at(isReordered ? -1 : 0), picked, nowMs);
    return picked;
  }

  /** Returns a replica that the call has not tried, for a hedged request. */
  routeHedge(call: Call, nowMs: number): AttemptChannel | undefined {
    return this.#balancer.pickReplica(call, this.#replicasOf(call), nowMs);
  }

  /**
   * Returns the error for a call that `route` could not place: CIRCUIT_OPEN if breakers are the cause, or UNAVAILABLE.
   */
  refusal(call: Call, nowMs: number): FulcrumError {
    const broken = this.#findReplicaShortage(call, nowMs) ?? this.#blockedByBreakers(call, nowMs);
    if (broken !== undefined) return failures.circuitOpen(call, broken);
    const unready = this.#channels.filter((pipe) => (call.target === null ? !pipe.ready : pipe === call.target));
    const problems = { message: describeProblems(unready), causeText: describeProblems(unready, quoteThrown) };
    return failures.noNodeAvailable(call, problems, this.#connectionError);
  }

  /** Returns whether a node may soon be available for the call. After a long outage, calls fail fast instead. */
  mayRecoverSoon({ target }: Call, nowMs: number): boolean {
    return target === null && this.#channels.some((pipe) => pipe.mayRecoverSoon(nowMs));
  }

  hasHealthyNode(nowMs: number): boolean {
    return this.#channels.some((pipe) => isHealthy(pipe, nowMs));
  }

  /** The state of each node's circuit breaker. */
  breakers(nowMs: number): NodeBreaker[] {
    return this.#channels.map((pipe) => ({
      node: pipe.name,
      state: pipe.breaker.stateAt(nowMs),
      retryAfterMs: retryAfterMs(pipe, nowMs),
    }));
  }

  metrics(nowMs: number): NodeMetrics[] {
    return this.#channels.map((pipe) => ({
      node: pipe.name,
      connected: pipe.open && !pipe.isSilent,
      silent: pipe.isSilent,
      inFlight: pipe.load.inFlight,
      breaker: pipe.breaker.stateAt(nowMs).kind,
    }));
  }

  /**
   * Deprioritizes a node for a while if its error shows that it cannot reach a majority. Returns true in that case if
   * another replica is available, so that the call can be retried immediately.
   */
  recordCutOff({ call, channel }: CallAttempt, { code, ...error }: ErrorDetails, nowMs: number): boolean {
    // A node that is unavailable without counting any replica has reached none.
    const received = error.received ?? (code === 'UNAVAILABLE' ? 0 : undefined);
    const needed = majority(this.#ring.replicasOf(call.key).length);
    if (failures.isFinalErrorCode(code) || received === undefined || received >= needed) return false;
    channel.cutOffUntilMs = nowMs + ISOLATED_NODE_RETRY_MS;
    return call.target === null && this.routeHedge(call, nowMs) !== undefined;
  }

  /** Marks the replicas that took part in a successful request as alive. */
  answeredBy(replicas: readonly string[], nowMs: number): void {
    for (const id of replicas) this.#channelsByNodeId.get(id)?.seenAsReplica(nowMs);
  }

  opened(pipe: NodeChannel, hello: Hello, exchange: ClockRoundTrip): void {
    if (this.#clusterInfo !== undefined && hello.cluster !== this.#clusterInfo.cluster) {
      pipe.refuse(new Error(`the node belongs to cluster ${hello.cluster}, not to ${this.#clusterInfo.cluster}`));
      return;
    }
    if (!this.#registerChannel(pipe, hello.process.node)) return;
    pipe.advertised = hello.nodes.find(({ id }) => id === pipe.id)?.address;
    this.#clusterClock.learn(hello.process.node, exchange);
    this.#applyClusterInfo(hello);
    this.#emitConnection(pipe, true);
    this.#onConnectionChange();
  }

  changed(pipe: NodeChannel, hello: Hello): void {
    if (hello.cluster !== this.#clusterInfo?.cluster || hello.process.node !== pipe.id) return;
    this.#clusterClock.learnAtLeast(pipe.id, hello.clock, this.#deps.clock.monotonicMs());
    this.#applyClusterInfo(hello);
    this.#onConnectionChange();
  }

  failed(pipe: NodeChannel, wasOpen: boolean): void {
    this.#emitConnection(pipe, false);
    if (wasOpen && pipe.id !== undefined) this.#clusterClock.forget(pipe.id);
    // Reconnect to the other nodes now. In a rolling restart, one node stops only after the previous one is running
    // again.
    if (wasOpen && pipe.isReconnecting)
      for (const other of [...this.#channels]) if (other !== pipe) other.skipBackoff();
    if (this.#hasLeftCluster(pipe)) this.#remove(pipe, 'the node is no longer a member of the cluster');
    const { problem: reason, name: node } = pipe;
    const { events } = this.#deps;
    if (events.isHeard && failures.isAuthFailure(reason)) events.emit({ kind: 'unauthenticated', node, reason });
    this.#onConnectionChange();
  }

  livenessChanged(pipe: NodeChannel): void {
    this.#emitConnection(pipe, !pipe.isSilent);
  }

  breakerChanged(): void {
    this.#isBreakerTripped = this.#channels.some((pipe) => pipe.isBreakerTripped);
  }

  onRoundTrip(pipe: NodeChannel, exchange: ClockRoundTrip): void {
    if (pipe.id !== undefined) this.#clusterClock.learn(pipe.id, exchange);
  }

  get measuresLinks(): boolean {
    return !this.isExternal && this.#slowChannels.measuresLinks;
  }

  measuredLink(pipe: NodeChannel, roundTripMs: number): void {
    this.#slowChannels.measured(pipe.name, roundTripMs);
  }

  /**
   * Registers a connection under its node's ID. If the node is already connected, closes the new one and returns false.
   */
  #registerChannel(pipe: NodeChannel, id: string): boolean {
    const holder = this.#channelsByNodeId.get(id);
    if (holder !== undefined && holder !== pipe) {
      const spare = holder.open ? pipe : holder;
      this.#remove(spare, `this client is already connected to node ${id} at another address`);
      if (spare === pipe) return false;
    }
    if (pipe.id !== undefined && pipe.id !== id) this.#channelsByNodeId.delete(pipe.id);
    pipe.id = id;
    this.#channelsByNodeId.set(id, pipe);
    this.#channelsByReplicaSet.clear();
    return true;
  }

  #applyClusterInfo(hello: Hello): void {
    const latest = mergeHello(hello, this.#clusterInfo);
    const nodes = latest.nodes.map(({ id }) => id);
    const known = this.#clusterInfo?.nodes.map(({ id }) => id).join(' ');
    if (latest.membersEpoch !== this.#clusterInfo?.membersEpoch)
      this.#ring = new Ring({ ...latest, nodes, lost: latest.lost ?? [] });
    this.#balancer.setZones(latest.zones);
    const hasChanged =
      this.#clusterInfo !== undefined && (this.#clusterInfo.policy !== latest.policy || known !== nodes.join(' '));
    this.#clusterInfo = latest;
    this.#channelsByReplicaSet.clear();
    const { events } = this.#deps;
    if (hasChanged && events.isHeard) events.emit({ kind: 'cluster', policy: latest.policy, nodes });
  }

  /** Runs after a connection opens or fails: discovers more nodes and updates the pending `connect` call. */
  #onConnectionChange(): void {
    this.#slowChannels.update();
    this.#discover();
    this.#initialConnection.check();
  }

  /** Connects to advertised nodes. Waits until every given address has been tried, to avoid duplicate connections. */
  #discover(): void {
    const { discover } = this.#options;
    if (!discover || this.#clusterInfo === undefined) return;
    if (this.#channels.some((pipe) => pipe.id === undefined && !pipe.tried)) return;
    for (const { id, address } of this.#clusterInfo.nodes) {
      const known = this.#channelsByNodeId.get(id) ?? this.#channels.find((pipe) => pipe.address === address);
      if (known === undefined) this.#add({ id, address, fixed: false }).start();
      else if (!known.fixed) known.address = address;
      else if (known.tried && !known.open && known.advertised !== address) this.#tryNewAddress(address);
    }
  }

  /** Connects to where a given node may have moved. The connection replaces the given one if it opens first. */
  #tryNewAddress(address: string): void {
    if (this.#channels.every((pipe) => pipe.address !== address))
      this.#add({ id: undefined, address, fixed: false }).start();
  }

  #add(place: NodeEndpoint): NodeChannel {
    const pipe = new NodeChannel(place, this.#deps, this);
    this.#channels.push(pipe);
    if (place.id !== undefined) this.#channelsByNodeId.set(place.id, pipe);
    this.#channelsByReplicaSet.clear();
    return pipe;
  }

  /** Returns whether the node has left the cluster. Always false if discovery is off. */
  #hasLeftCluster({ id }: NodeChannel): boolean {
    if (id === undefined || !this.#options.discover) return false;
    return this.#clusterInfo?.nodes.every((node) => node.id !== id) === true;
  }

  #remove(pipe: NodeChannel, reason: string): void {
    this.#channels.splice(this.#channels.indexOf(pipe), 1);
    if (pipe.id !== undefined && this.#channelsByNodeId.get(pipe.id) === pipe) this.#channelsByNodeId.delete(pipe.id);
    pipe.leave(new Error(reason));
    this.#channelsByReplicaSet.clear();
    this.breakerChanged();
  }

  get #connectionError(): Error | undefined {
    return this.#channels.find((pipe) => pipe.problem !== undefined)?.problem;
  }

  /** Returns the connections to the replicas of the call's key, in the order in which they coordinate. */
  #replicasOf(call: Call): readonly NodeChannel[] {
    const ids = this.#ring.replicasOf(call.key);
    let replicas = this.#channelsByReplicaSet.get(ids);
    if (replicas === undefined) {
      replicas = coordinatorOrder(ids, this.#slowChannels.slow?.id)
        .map((id) => this.#channelsByNodeId.get(id))
        .filter((pipe) => pipe !== undefined);
      this.#channelsByReplicaSet.set(ids, replicas);
    }
    return replicas;
  }

  /** Returns the failed replicas if the remaining ones are too few for the call, otherwise undefined. */
  #findReplicaShortage(call: Call, nowMs: number): failures.OpenBreakers | undefined {
    if (call.target !== null) return undefined;
    const broken = this.#replicasOf(call).filter((pipe) => pipe.isBroken(nowMs));
    const replicas = this.#ring.replicasOf(call.key).length;
    const required = call.required(replicas, this.policy);
    return broken.length === 0 || replicas - broken.length >= required
      ? undefined
      : openBreakersOf(broken, required, replicas - broken.length, nowMs);
  }

  /** For a call that could not be routed, returns the nodes that are connected but blocked by open circuit breakers. */
  #blockedByBreakers(call: Call, nowMs: number): failures.OpenBreakers | undefined {
    const ready = this.#channels.filter((pipe) => pipe.ready && (call.target === null || pipe === call.target));
    return ready.length === 0 ? undefined : openBreakersOf(ready, 1, 0, nowMs);
  }

  #emitConnection(pipe: NodeChannel, connected: boolean): void {
    if (pipe.lastReportedConnected === connected) return;
    pipe.lastReportedConnected = connected;
    const { events } = this.#deps;
    if (!events.isHeard) return;
    const { name: node, problem } = pipe;
    if (connected) events.emit({ kind: 'connection', node, connected });
    else
      events.emit({ kind: 'connection', node, connected, reason: problem ?? new Error('the node is not responding') });
  }

  #requireClusterInfo(): Hello {
    if (this.#clusterInfo === undefined)
      throw new Error('the cluster view is not available until a node has responded');
    return this.#clusterInfo;
  }
}

/**
 * Merges a node's hello message with the known one, keeping the newer policy and the newer membership. A node that was
 * offline may still report outdated ones.
 */
function mergeHello(hello: Hello, known: Hello | undefined): Hello {
  if (known === undefined) return hello;
  const { policy, policyEpoch, replicas, nodes, zones, placement, move, lost, membersEpoch } = known;
  return {
    ...hello,
    ...(hello.policyEpoch < policyEpoch && { policy, policyEpoch }),
    ...(hello.membersEpoch < membersEpoch && { replicas, nodes, zones, placement, move, lost, membersEpoch }),
  };
}
