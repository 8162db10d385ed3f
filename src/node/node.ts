/** One cluster node. It coordinates requests for the keys that it replicates and forwards all others. */
import type { Ballot, Micros } from '../core/register/ballot.js';
import { TOMBSTONE_GRACE_MS } from '../core/defaults.js';
import { majority, type Level } from '../core/level.js';
import type { Standing } from '../core/members/standing.js';
import type { NodeState, NodeStats } from '../core/live/node-stats.js';
import type { Layout } from '../core/members/layout.js';
import { lostIn } from '../core/members/seats.js';
import { defaultLevel, type PolicyStand } from '../core/policy.js';
import {
  sizeOf,
  type GetRequest,
  type MutateRequest,
  type Reply,
  type Request,
  type ValueReply,
} from '../core/request.js';
import { Ring, SEATS_KEY } from '../core/ring.js';
import type { UserNews } from '../ports/access.js';
import type { AdminService } from '../ports/admin.js';
import type { Caller, Kv } from '../ports/kv.js';
import type { Epochs } from '../ports/peers.js';
import { Admission } from './requests/admission.js';
import { refusedChange } from './repair/policy-change.js';
import { Background } from './repair/background.js';
import { Coordinator } from './requests/coordinator.js';
import { Glance } from './requests/glance.js';
import { NamedCall } from './requests/named-call.js';
import { ForwardCall } from './requests/forward-call.js';
import { conflictsHere, listHere } from './requests/list-here.js';
import { askedAnew, awaitsSeat, whenMoved } from './requests/moving-key.js';
import { Live } from './live/live.js';
import { HeardLogs } from './peers/heard-logs.js';
import { Pending, type Taker } from './requests/pending.js';
import { takingPart, type TakingPart } from './taking-part.js';
import { wholeRecords } from './repair/whole-records.js';
import { refusalOf, SELF, type NodeClock, type Source } from './requests/request-check.js';
import type { Tools } from './requests/tools.js';
import { toolsOf } from './node-tools.js';
import * as refusals from '../core/refusals.js';
import type { NodeOptions } from './node-options.js';

const NO_USERS_KEPT: UserNews = { isKnown: true, epoch: 0, heard: () => undefined };

type Done = (reply: Reply) => void;

export class Node implements Kv, NodeClock, Taker {
  /** Live statistics. */
  readonly live: Live;
  /** Executes internal requests, which may access reserved keys. */
  readonly own: Kv = { execute: (request, done) => this.#executeOwn(request, done) };
  /** Repair and other background tasks. */
  readonly #background: Background;
  readonly #options: NodeOptions;
  readonly #ring: Ring;
  readonly #part: TakingPart;
  readonly #coordinator: Coordinator;
  readonly #glance: Glance;
  readonly #tools: Tools;
  readonly #admission = new Admission();
  readonly #executeOwn: Kv['execute'] = (request, done) => this.#execute(request, done, SELF);
  #users = NO_USERS_KEPT;
  #forwarded = 0;
  #stopped: Promise<void> | undefined;
  #drained: (() => void) | undefined;

  /** Creates the components in dependency order. Later components subscribe to the events of earlier ones. */
  constructor(options: NodeOptions) {
    this.#options = options;
    const { self, cluster, store, memory } = options;
    this.#ring = new Ring({ ...(memory.seats.layout ?? cluster), lost: lostIn(memory.seats) });
    const heard = new HeardLogs(self.node, memory.heard);
    this.#tools = toolsOf(options, heard, this.#ring, this.#admission);
    this.live = new Live({
      cluster: cluster.name ?? '',
      tools: this.#tools,
      share: options.counterfactualShare ?? 0,
      state: () => this.#state(),
    });
    this.#background = new Background({
      tools: this.#tools,
      ring: this.#ring,
      store,
      codec: options.noteCodec,
      memory,
      onStand: options.onStand ?? (() => undefined),
      acknowledgedOf: (key) => this.live.acknowledgedOf(key),
      calls: () => this.live.calls + this.#tools.replica.served,
      graceMs: options.tombstoneGraceMs ?? TOMBSTONE_GRACE_MS,
      execute: this.#executeOwn,
      onFatal: options.onFatal,
    });
    this.#part = takingPart({
      ...options,
      tools: this.#tools,
      ring: this.#ring,
      background: this.#background,
      heard,
      position: store.position,
      execute: this.#executeOwn,
      onVote: () => {
        this.#background.start();
        options.onVote?.();
      },
      onSeats: () => options.onLayout?.(),
    });
    this.#coordinator = new Coordinator(this.#tools, this.#background.policy, this.#background);
    this.#glance = new Glance(this, this.#tools, this.#background.policy, this.#admission);
    this.#tools.timed = (write) => this.live.timed(write);
    this.#tools.replica.watchedBy(this.#background);
  }

  /** Starts the node. `users` exchanges the epoch of the user list with peers through heartbeats. */
  start(users: UserNews = NO_USERS_KEPT): void {
    this.#users = users;
    this.#background.trees.start();
    this.#part.members.start(() =>
      this.#tools.links.start({
        ...this.#part.service,
        users,
        epochs: () => this.epochs,
        position: () => this.#options.store.position,
        replica: this.#tools.replica,
        execute: (request, done, from) => this.#execute(request, done, { origin: 'peer', connection: from }),
      }),
    );
    this.live.start();
  }

  /** This node's current policy and policy epoch. */
  get stand(): PolicyStand {
    return this.#background.policy.stand;
  }

  /** Changes the cluster's policy and reports progress. A non-voter refuses, because its policy may be outdated. */
  changePolicy(...[policy, report]: Parameters<AdminService['changePolicy']>): void {
    const { votes, standing } = this.#part.members;
    if (votes) this.#background.policy.change(policy, report);
    else report(refusedChange(policy, this.stand.epoch, standing.reason));
  }

  /** The policy and membership epochs, which every request between nodes carries. */
  get epochs(): Epochs {
    return { policy: this.stand.epoch, config: this.#part.members.seats.epoch };
  }

  execute(request: Request, done: (reply: Reply) => void, caller?: Caller): void {
    this.#execute(request, done, { origin: 'client', connection: caller?.connection ?? '' });
  }

  glance(request: GetRequest, caller?: Caller): ValueReply | undefined {
    return this.#part.members.votes && !this.#stopping ? this.#glance.answer(request, caller) : undefined;
  }

  /** Requests a membership change. The callback receives the rejection, or undefined once the change is committed. */
  changeMembers(...args: Parameters<AdminService['changeMembers']>): void {
    this.#part.changes.ask(...args);
  }

  /** The cluster's nodes, and any rebalance in progress. */
  get layout(): Layout {
    return this.#part.changes.layout;
  }

  /** Returns the nodes whose data an operator has declared lost. */
  readonly lost = (): readonly string[] => lostIn(this.#part.members.seats);

  /** Whether this node votes and, if not, why. */
  get standing(): Standing {
    return this.#part.members.standing;
  }

  get id(): string {
    return this.#options.self.node;
  }

  /** Returns this node's time, or the majority's time if the local clock is far ahead of it. */
  readonly now = (): Micros => this.#tools.links.now();

  /** Generates an operation ID for a request that has none, using this node's ballot generator. */
  mint(key: string): Ballot {
    return this.#tools.mint.mint(key, this.now());
  }

  /** Whether this node can serve requests: it votes, has loaded the user list and can reach a majority. */
  ready(): boolean {
    const nodes = this.#ring.homeReplicas(SEATS_KEY);
    const reachable = nodes.filter((id) => id === this.id || this.reaches(id)).length;
    const isReady = this.#part.members.votes && this.#users.isKnown && !this.#stopping;
    return isReady && reachable >= majority(nodes.length);
  }

  /** Whether the peer is a voter that the failure detector considers alive. */
  reaches(peer: string): boolean {
    return this.#tools.links.reachable(peer);
  }

  stats(): NodeStats {
    return {
      ...this.#state(),
      ...this.live.stats(),
      inFlightBytes: this.#admission.bytes,
      forwarded: this.#forwarded,
      ...this.#tools.counters,
      expiredSwept: this.#background.expiredSwept,
      ...this.#tools.replica.stats(),
    };
  }

  #state(): NodeState {
    return {
      ready: this.ready(),
      standing: this.standing,
      members: { epoch: this.epochs.config, layout: this.layout, lost: this.lost(), moved: this.#part.mover.moved },
      inFlightRequests: this.#admission.requests,
      peers: this.#tools.links.stats().map((link) => ({ ...link, ...this.#background.doneFor(link.id) })),
      ...this.#background.state(this.#part.members.learnt),
    };
  }

  /** Purges the key's tombstone immediately if all replicas have it and its grace period has passed. */
  collect(key: string, done: (collected: boolean) => void): void {
    this.#background.collect(key, done);
  }

  /** Lists a page of this node's conflict ledger after the cursor `after` ('' for the first page). */
  conflicts(...args: Parameters<AdminService['conflicts']>): void {
    conflictsHere(this.#admission, (...page) => this.#background.conflicts(...page), ...args);
  }

  /** Reads full records for a backup. This node must be a replica of the keys. */
  records(...args: Parameters<AdminService['records']>): void {
    wholeRecords(this.#executeOwn, this.#ring, ...args);
  }

  /** Rejects new requests, then waits for in-flight requests and disk writes to finish. */
  stop(): Promise<void> {
    this.#stopped ??= this.#drain();
    return this.#stopped;
  }

  async #drain(): Promise<void> {
    this.#part.members.stop();
    this.#part.mover.stop();
    this.#background.stop();
    this.live.stop();
    if (this.#admission.requests > 0) {
      await new Promise<void>((resolve) => {
        this.#drained = resolve;
      });
    }
    await new Promise<void>((resolve) => {
      this.#tools.replica.whenIdle(resolve);
    });
    await this.#tools.links.stop();
  }

  get #stopping(): boolean {
    return this.#stopped !== undefined;
  }

  #execute(request: Request, done: (reply: Reply) => void, source: Source): void {
    const { origin, connection } = source;
    const { members } = this.#part;
    if (this.#stopping && origin !== 'self') done(refusals.stopping());
    else if (!members.votes) done(refusals.notVoting(members.standing.reason));
    else if (request.kind === 'list')
      listHere({ ...this.#options, admission: this.#admission, node: this }, request, connection, done);
    else this.#executeOnKey(request, done, source);
  }

  #executeOnKey(request: GetRequest | MutateRequest, done: (reply: Reply) => void, source: Source): void {
    const { origin, connection } = source;
    const problem = refusalOf(request, origin, this);
    if (problem !== undefined) return this.#refuse(request, problem, source, done);
    const bytes = sizeOf(request);
    const full = this.#admission.take(bytes, connection);
    if (full !== undefined) return this.#refuse(request, refusals.overloaded(full), source, done);
    const homes = this.#ring.homeReplicas(request.key);
    const startedMs = this.#options.clock.monotonicMs();
    const pending = new Pending(this, request, this.#levelOf(request), homes, startedMs, done);
    pending.source = source;
    pending.heldBytes = bytes;
    if (!pending.homes.includes(this.id)) this.#forward(pending, source);
    else if (request.kind === 'get') this.#coordinator.get(pending as Pending<GetRequest>);
    else if (request.name === null || origin === 'self') this.#coordinator.mutate(pending as Pending<MutateRequest>);
    else new NamedCall(this.#tools, this.#executeOwn, pending as Pending<MutateRequest>, request.name).start();
  }

  #refuse(request: GetRequest | MutateRequest, reply: Reply, { origin }: Source, done: (reply: Reply) => void): void {
    this.live.refused(request, this.#levelOf(request), reply, origin);
    done(reply);
  }

  holdMore(pending: Pending, bytes: number): string | undefined {
    const full = this.#admission.takeMore(bytes, pending.source.connection);
    if (full === undefined) pending.heldBytes += bytes;
    return full;
  }

  ended(pending: Pending, reply: Reply, done: Done): void {
    if (reply.kind !== 'error' || !awaitsSeat(this.#tools, pending, reply.error)) this.#end(pending, reply, done);
    else whenMoved(this.#tools, pending, () => this.#end(pending, reply, done));
  }

  #end(pending: Pending, reply: Reply, done: Done): void {
    this.#admission.release(pending.heldBytes, pending.source.connection);
    if (reply.kind === 'error' && !this.#stopping) {
      const request = askedAnew(this.#tools, pending, reply.error);
      const later = reply.error.definite ? done : (next: Reply): void => done(refusals.afterMove(next));
      if (request !== undefined) return this.#executeOnKey(request, later, pending.source);
    }
    done(reply);
    this.live.answered(pending, reply);
    if (this.#stopping && this.#admission.requests === 0) this.#drained?.();
  }

  #levelOf(request: GetRequest | MutateRequest): Level {
    return request.level ?? defaultLevel(this.stand.policy);
  }

  #forward(pending: Pending, { origin }: Source): void {
    if (origin === 'peer') {
      pending.answer(refusals.notHome());
      return;
    }
    this.#forwarded += 1;
    new ForwardCall(this.#tools, pending).start();
  }
}
