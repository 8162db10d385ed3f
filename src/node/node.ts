/** One cluster node. It admits each request, and then coordinates it or forwards it to a replica of its key. */
import type { Ballot, Micros } from '../core/register/ballot.js';
import { TOMBSTONE_GRACE_MS } from '../core/defaults.js';
import type { Level } from '../core/level.js';
import type { MemberStatus } from '../core/members/member-status.js';
import type { NodeState, NodeStats } from '../core/live/node-stats.js';
import type { Layout } from '../core/members/rebalance-plan.js';
import { lostIn, type TransactionStatus } from '../core/members/membership-config.js';
import { attributedTo } from '../core/access/operation-user.js';
import { defaultLevel, type PolicyState } from '../core/policy.js';
import {
  isRangeRequest,
  sizeOf,
  type GetRequest,
  type MutateRequest,
  type Reply,
  type Request,
  type ScanRequest,
  type ValueReply,
} from '../core/requests/request.js';
import { Ring } from '../core/placement/ring.js';
import type { ChooseSlot } from '../core/transaction/slot-choice.js';
import type { UserListVersion } from '../ports/access.js';
import type { AdminService } from '../ports/admin.js';
import type { Caller, Kv } from '../ports/kv.js';
import type { Epochs } from '../ports/peers.js';
import { Admission } from './admission/load-shedding.js';
import { refusedChange } from './policy/policy-change.js';
import { BackgroundTasks } from './background-tasks.js';
import type { Scrubber } from './repair/scrubber.js';
import { Coordinator } from './coordinator.js';
import { LocalReadFastPath } from './reads/local-read-fast-path.js';
import { inspectLocalCopy, listLocalConflicts, listLocalKeys } from './reads/local-listing.js';
import { retryAfterMove, awaitsVoteTransfer, whenMoved } from './requests/rebalance-retry.js';
import { LiveStatsCollector } from './live/live-stats.js';
import { PeerWalPositions } from './peers/peer-wal-positions.js';
import { PendingRequest, type RequestOwner } from './requests/pending-request.js';
import { wireMembership, type MembershipComponents } from './membership-wiring.js';
import { readBackupRecords } from './backup/backup-reads.js';
import { helpsToUnlock, refusalOf, SELF, type NodeClock, type Source } from './requests/request-check.js';
import type { CoordinatorContext } from './requests/coordinator-context.js';
import { Readiness } from './readiness.js';
import { Shutdown } from './shutdown.js';
import { RequestRouter } from './request-router.js';
import { ScanService } from './scan/scan-service.js';
import { createNodeContext } from './create-node-context.js';
import * as refusals from '../core/requests/refusals.js';
import type { NodeOptions } from './node-options.js';
import { visibleReply } from './requests/increment-support.js';
import { MarkCall } from './transaction/mark-call.js';

const NO_USER_REGISTRY: UserListVersion = { isKnown: true, epoch: 0, heard: () => undefined };

type Done = (reply: Reply) => void;

export class Node implements Kv, NodeClock, RequestOwner {
  /** Request counters and per-second statistics, for metrics and dashboards. */
  readonly live: LiveStatsCollector;
  /** Executes internal requests, which may access reserved keys. */
  readonly own: Kv = { execute: (request, done) => this.#executeInternal(request, done) };
  /** Repair and other background tasks. */
  readonly #background: BackgroundTasks;
  readonly #options: NodeOptions;
  readonly #ring: Ring;
  readonly #membership: MembershipComponents;
  readonly #router: RequestRouter;
  readonly #localReads: LocalReadFastPath;
  readonly #scans: ScanService;
  readonly #context: CoordinatorContext;
  readonly #admission: Admission;
  readonly #readiness: Readiness;
  readonly #shutdown: Shutdown;
  readonly #executeInternal: Kv['execute'] = (request, done) => this.#execute(request, done, SELF);
  #users = NO_USER_REGISTRY;

  /** Creates the components in dependency order. Later components subscribe to the events of earlier ones. */
  constructor(options: NodeOptions) {
    const { memoryScale = 1 } = options;
    this.#admission = Admission.scaled(memoryScale);
    this.#options = options;
    const { self, cluster, store, memory } = options;
    this.#ring = new Ring({ ...(memory.membershipConfig.layout ?? cluster), lost: lostIn(memory.membershipConfig) });
    const heard = new PeerWalPositions(self.node, memory.heard, options.onFatal);
    this.#context = createNodeContext(options, heard, this.#ring, this.#admission, {
      execute: this.#executeInternal,
      recover: (key, { attempt }, done) => this.#router.transactions.releases.recover(attempt, [key], done),
      hintSender: () => this.#background,
    });
    this.live = new LiveStatsCollector({
      cluster: cluster.name ?? '',
      context: this.#context,
      share: options.counterfactualShare ?? 0,
      state: () => this.#state(),
    });
    this.#background = new BackgroundTasks({
      ...options,
      context: this.#context,
      ring: this.#ring,
      codec: options.metadataCodec,
      onPolicyState: options.onPolicyState ?? (() => undefined),
      acknowledgedOf: (key) => this.live.acknowledgedOf(key),
      calls: () => this.live.calls + this.#context.replica.served,
      graceMs: options.tombstoneGraceMs ?? TOMBSTONE_GRACE_MS,
      execute: this.#executeInternal,
    });
    this.#membership = wireMembership({
      ...options,
      context: this.#context,
      ring: this.#ring,
      background: this.#background,
      heard,
      position: store.position,
      execute: this.#executeInternal,
      onVote: () => {
        this.#background.start();
        this.#readiness.voted();
        options.onVote?.();
      },
      onMembershipChange: () => options.onLayout?.(),
    });
    this.#router = this.#createRouter();
    this.#localReads = new LocalReadFastPath(this, this.#context, this.#background.policy, this.#admission);
    this.#scans = new ScanService({
      store,
      context: this.#context,
      epochs: () => (this.#membership.members.votes ? this.epochs : undefined),
      policy: () => this.policyState.policy,
      execute: this.#executeInternal,
    });
    this.#shutdown = new Shutdown(this.#context, this.#admission, options.store, () => this.#stopBackground());
    this.#readiness = new Readiness(this.#context, options.store, () => this.#acceptsRequests && this.#users.isKnown);
    this.#context.timed = (write) => this.live.timed(write);
    this.#context.replica.watchedBy(this.#background);
  }

  #createRouter(): RequestRouter {
    return new RequestRouter({
      context: this.#context,
      coordinator: new Coordinator(this.#context, this.#background.policy),
      ...this.#membership,
      execute: this.#executeInternal,
      onRead: (pending) => this.live.reading(pending),
      forwardsWrites: this.#options.forwardsWrites !== false,
    });
  }

  /**
   * Starts the node. `users` holds the version of the user list, which heartbeats carry so that nodes notice changes to
   * it.
   */
  start(users: UserListVersion = NO_USER_REGISTRY): void {
    this.#users = users;
    this.#background.trees.start();
    this.#membership.members.start(() =>
      this.#context.links.start({
        ...this.#membership.service,
        users,
        epochs: () => this.epochs,
        position: () => this.#options.store.position,
        replica: this.#context.replica,
        scans: this.#scans,
        execute: (request, done, from) => this.#execute(request, done, { origin: 'peer', connection: from }),
      }),
    );
    this.live.start();
  }

  /** This node's current PACELC policy, and the counter (epoch) that rises with each policy change. */
  get policyState(): PolicyState {
    return this.#background.policy.policyState;
  }

  /** Changes the cluster's policy and reports progress. A non-voter refuses, because its policy may be outdated. */
  changePolicy(...[policy, report]: Parameters<AdminService['changePolicy']>): void {
    const { votes, memberStatus } = this.#membership.members;
    if (votes) this.#background.policy.change(policy, report);
    else report(refusedChange(policy, this.policyState.epoch, memberStatus.reason));
  }

  /** The policy and membership epochs, which every request between nodes carries. */
  get epochs(): Epochs {
    return { policy: this.policyState.epoch, config: this.#membership.members.config.epoch };
  }

  execute(request: Request, done: (reply: Reply) => void, caller?: Caller): void {
    this.#execute(attributedTo(this.live.received(request, this.policyState.policy), caller?.who), done, {
      origin: 'client',
      connection: caller?.connection ?? '',
    });
  }

  tryLocalRead(request: GetRequest, caller?: Caller): ValueReply | undefined {
    if (request.reservation !== undefined || request.isRetry === true) return undefined;
    return this.#acceptsRequests ? this.#localReads.answer(request, caller) : undefined;
  }

  /** Requests a membership change. The callback receives the rejection, or undefined once the change is committed. */
  changeMembers(...args: Parameters<AdminService['changeMembers']>): void {
    this.#membership.changes.ask(...args);
  }

  /** The cluster's nodes, and any rebalance in progress. */
  get layout(): Layout {
    return this.#membership.changes.layout;
  }

  /** Returns the nodes whose data an operator has declared lost. */
  readonly lost = (): readonly string[] => lostIn(this.#membership.members.config);

  get transactionStatus(): TransactionStatus {
    return this.#membership.gate.status;
  }

  /** Whether this node votes and, if not, why. */
  get memberStatus(): MemberStatus {
    return this.#membership.members.memberStatus;
  }

  get id(): string {
    return this.#options.self.node;
  }

  /** Returns this node's time, or the majority's time if the local clock is far ahead of it. */
  readonly now = (): Micros => this.#context.links.now();

  /** Generates an operation ID for a request that has none, using this node's ballot generator. */
  readonly mint = (key: string): Ballot => this.#context.mint.mint(key, this.now());

  readonly chooseSlot: ChooseSlot = (...args) => this.#router.transactions.chooseSlot(...args);

  /** Whether this node can serve requests: it votes, has loaded the user list and can reach a majority. */
  canServe(): boolean {
    return this.#readiness.canServe;
  }

  /** Whether this node can serve requests, and another node may be stopped. */
  ready(): boolean {
    return this.#readiness.state.ready;
  }

  /** Whether the peer is a voter that the failure detector considers alive. */
  reaches(peer: string): boolean {
    return this.#context.links.reachable(peer);
  }

  stats(): NodeStats {
    return {
      ...this.#state(),
      ...this.live.stats(),
      inFlightBytes: this.#admission.bytes,
      forwarded: this.#router.forwarded,
      ...this.#context.counters,
      expiredSwept: this.#background.expiredSwept,
      ...this.#context.replica.stats(),
      keys: this.#background.trees.keys.count,
      disk: this.#options.diskStats?.(),
      damage: this.#background.damage.stats(),
      scrub: this.#background.scrubber.stats(),
    };
  }

  #state(): NodeState {
    return {
      ...this.#readiness.state,
      memberStatus: this.memberStatus,
      members: {
        epoch: this.epochs.config,
        layout: this.layout,
        lost: this.lost(),
        moved: this.#membership.rebalancer.moved,
        transactions: this.transactionStatus,
      },
      inFlightRequests: this.#admission.requests,
      peers: this.#context.links.stats().map((link) => ({ ...link, ...this.#background.peerStats(link.id) })),
      ...this.#background.state(this.#membership.members.learnt),
    };
  }

  /** Reads every record of this node at once, repairs the damaged ones, and reports the progress. */
  readonly scrub: Scrubber['scrub'] = (report) => this.#background.scrubber.scrub(report);

  /** Purges the key's tombstone immediately if all replicas have it and its grace period has passed. */
  collect(key: string, done: (collected: boolean) => void): void {
    this.#background.collect(key, done);
  }

  /**
   * Lists a page of the writes that this node discarded in conflicts, starting after the given cursor ('' for the first
   * page).
   */
  conflicts(...args: Parameters<AdminService['conflicts']>): void {
    listLocalConflicts(this.#admission, (...page) => this.#background.conflicts(...page), ...args);
  }

  /** Lists keys and their ballots for a backup. */
  readonly ballots: AdminService['ballots'] = (...args) => this.#scans.ballots(...args);

  /** Reads full records for a backup. This node must be a replica of the keys. */
  readonly records: AdminService['records'] = (...args) =>
    readBackupRecords({ execute: this.#executeInternal, ring: this.#ring, scans: this.#scans }, ...args);

  /** Changes a backup's marks on transaction slots. */
  readonly marks: AdminService['marks'] = (...args) =>
    new MarkCall(this.#router.transactions, ...args).start(this.#membership.members.config);

  /** Reads this node's copy of a key without contacting or repairing any replica. */
  inspect(...args: Parameters<AdminService['inspect']>): void {
    inspectLocalCopy(this.#context, this.layout, ...args);
  }

  /** Rejects new requests, then waits for in-flight requests and disk writes to finish. */
  stop(): Promise<void> {
    return this.#shutdown.run();
  }

  #stopBackground(): void {
    this.#membership.members.stop();
    this.#membership.rebalancer.stop();
    this.#background.stop();
    this.live.stop();
    this.#router.stop();
  }

  get #acceptsRequests(): boolean {
    return this.#membership.members.votes && !this.#shutdown.hasBegun;
  }

  #execute(request: Request, done: (reply: Reply) => void, source: Source): void {
    const { origin, connection } = source;
    const { members } = this.#membership;
    if (origin === 'self' ? this.#shutdown.isDrained : this.#shutdown.hasBegun) done(refusals.stopping());
    else if (!members.votes) {
      const refusal = refusals.notVoting(members.memberStatus.reason);
      if (origin !== 'client' || isRangeRequest(request)) done(refusal);
      else this.#refuse(request, refusal, source, done);
    } else if (request.kind === 'list')
      listLocalKeys(
        { ...this.#options, ring: this.#ring, admission: this.#admission, node: this },
        request,
        connection,
        done,
      );
    else if (request.kind === 'scan') this.#scan(request, done, source);
    else this.#executeOnKey(request, done, source);
  }

  #scan(request: ScanRequest, done: Done, { origin, connection }: Source): void {
    const full = this.#admission.take(0, connection);
    if (full !== undefined) return done(refusals.overloaded(full));
    this.#scans.page(request, (reply) => {
      this.#admission.release(0, connection);
      if (origin === 'client' && reply.kind === 'page') this.live.scanned(this.#levelOf(request));
      done(reply);
    });
  }

  #executeOnKey(request: GetRequest | MutateRequest, done: (reply: Reply) => void, source: Source): void {
    const { origin, connection } = source;
    const problem = refusalOf(request, origin, this);
    if (problem !== undefined) return this.#refuse(request, problem, source, done);
    const bytes = sizeOf(request);
    const full = this.#admission.take(bytes, connection);
    if (full !== undefined) {
      if (!helpsToUnlock(request)) return this.#refuse(request, refusals.overloaded(full), source, done);
      this.#admission.force(bytes, connection);
    }
    const replicas = this.#ring.replicasOf(request.key);
    const startedMs = this.#options.clock.monotonicMs();
    const pending = new PendingRequest(this, request, this.#levelOf(request), replicas, startedMs, done);
    pending.source = source;
    pending.heldBytes = bytes;
    this.#router.route(pending);
  }

  #refuse(request: GetRequest | MutateRequest, reply: Reply, { origin }: Source, done: (reply: Reply) => void): void {
    this.live.refused(request, this.#levelOf(request), reply, origin);
    done(reply);
  }

  holdMore(pending: PendingRequest, bytes: number): string | undefined {
    const full = this.#admission.takeMore(bytes, pending.source.connection);
    if (full === undefined) pending.heldBytes += bytes;
    return full;
  }

  ended(pending: PendingRequest, reply: Reply, done: Done): void {
    if (reply.kind !== 'error' || !awaitsVoteTransfer(this.#context, pending, reply.error))
      this.#end(pending, reply, done);
    else whenMoved(this.#context, pending, () => this.#end(pending, reply, done));
  }

  #end(pending: PendingRequest, reply: Reply, done: Done): void {
    this.#admission.release(pending.heldBytes, pending.source.connection);
    if (reply.kind === 'error' && !this.#shutdown.hasBegun) {
      const request = retryAfterMove(this.#context, pending, reply.error);
      const later = reply.error.definite ? done : (next: Reply): void => done(refusals.afterMove(next));
      if (request !== undefined) return this.#executeOnKey(request, later, pending.source);
    }
    done(this.#router.reservations.answered(pending, visibleReply(this.#context, pending, reply)));
    // An observer repeats the reply of a write, which must be counted once.
    if (pending.request.reservation?.action !== 'observe') this.live.answered(pending, reply);
  }

  #levelOf(request: GetRequest | MutateRequest | ScanRequest): Level {
    return request.level ?? defaultLevel(this.policyState.policy);
  }
}
