/**
 * One cluster node, as its servers and the simulator see it. node-components.ts creates its parts, and a request
 * continues in request-lifecycle.ts.
 */
import type { Ballot, Micros } from '../core/register/ballot.js';
import type { MemberStatus } from '../core/members/member-status.js';
import type { NodeStats } from '../core/live/node-stats.js';
import type { Layout } from '../core/members/rebalance-plan.js';
import { lostNodesIn, type TransactionStatus } from '../core/members/membership-config.js';
import { attributeToUser } from '../core/access/operation-user.js';
import type { PolicyState } from '../core/policy.js';
import type { GetRequest, Reply, Request, ValueReply } from '../core/requests/request.js';
import type { ChooseSlot } from '../core/transaction/slot-choice.js';
import type { UserListVersion } from '../ports/access.js';
import type { AdminService } from '../ports/admin.js';
import type { Caller, Kv } from '../ports/kv.js';
import type { Epochs, NonMember } from '../ports/peers.js';
import { refusedChange } from './policy/policy-change.js';
import { checkRedundancy, type RedundancyCheck } from './repair/redundancy-check.js';
import type { Scrubber } from './repair/scrubber.js';
import { inspectLocalCopy, listLocalConflicts } from './reads/local-listing.js';
import type { LiveStatsCollector } from './live/live-stats.js';
import { readBackupRecords } from './backup/backup-reads.js';
import { createIdentity } from './backup/create-identity.js';
import { checkForEarlierCluster } from './members/second-cluster.js';
import type { NodeOptions } from './node-options.js';
import { BackupMarkCall } from './transaction/backup-mark-call.js';
import { nodeState, nodeStats } from './collect-stats.js';
import { NodeComponents } from './node-components.js';

export class Node implements Kv {
  /** Request counters and per-second statistics, for metrics and dashboards. */
  readonly live: LiveStatsCollector;
  /** Executes internal requests, which may access reserved keys. */
  readonly own: Kv = { execute: (request, done) => this.#components.executeInternal(request, done) };
  readonly #components: NodeComponents;

  constructor(options: NodeOptions) {
    this.#components = new NodeComponents(options, () => nodeState(this.#components));
    this.live = this.#components.live;
  }

  /**
   * Starts the node. `users` holds the version of the user list, which heartbeats carry so that nodes notice changes to
   * it.
   */
  start(users?: UserListVersion): void {
    this.#components.start(users);
  }

  /** This node's current PACELC policy, and the counter (epoch) that rises with each policy change. */
  get policyState(): PolicyState {
    return this.#components.policyState;
  }

  /** Changes the cluster's policy and reports progress. A non-voter refuses, because its policy may be outdated. */
  changePolicy(...[policy, report]: Parameters<AdminService['changePolicy']>): void {
    const { votes, memberStatus } = this.#components.membership.members;
    if (votes) this.#components.background.policy.change(policy, report);
    else report(refusedChange(policy, this.policyState.epoch, memberStatus.reason));
  }

  /** The policy and membership epochs, which every request between nodes carries. */
  get epochs(): Epochs {
    return this.#components.epochs;
  }

  execute(request: Request, done: (reply: Reply) => void, caller?: Caller): void {
    const attributed = attributeToUser(this.live.received(request, this.policyState.policy), caller?.who);
    const { connection = '', keepsOperationIds, onLoad } = caller ?? {};
    this.#components.requests.execute(attributed, done, {
      origin: 'client',
      connection,
      keepsOperationIds,
      onLoad,
    });
  }

  tryLocalRead(request: GetRequest, caller?: Caller): ValueReply | undefined {
    if (request.reservation !== undefined || request.isRetry === true) return undefined;
    return this.#components.acceptsRequests ? this.#components.localReads.answer(request, caller) : undefined;
  }

  /** Requests a membership change. The callback receives the rejection, or undefined once the change is committed. */
  changeMembers(...args: Parameters<AdminService['changeMembers']>): void {
    this.#components.membership.changes.ask(...args);
  }

  /** Calls `onFound` if the refused caller proves that this node has founded a second cluster, and must stop. */
  checkNonMember(caller: NonMember, createdAtMs: number, onFound: () => void): void {
    checkForEarlierCluster(this.#components.membership, caller, createdAtMs, onFound);
  }

  /** The cluster's nodes, and any rebalance in progress. */
  get layout(): Layout {
    return this.#components.membership.changes.layout;
  }

  /** Returns the nodes whose data an operator has declared lost. */
  readonly lost = (): readonly string[] => lostNodesIn(this.#components.membership.members.config);

  get transactionStatus(): TransactionStatus {
    return this.#components.membership.gate.status;
  }

  /** Whether this node votes and, if not, why. */
  get memberStatus(): MemberStatus {
    return this.#components.membership.members.memberStatus;
  }

  get id(): string {
    return this.#components.id;
  }

  /** Returns this node's time, which is the majority's if the local clock is wrong. */
  readonly now = (): Micros => this.#components.now();

  /** Generates an operation ID for a request that has none, using this node's ballot generator. */
  readonly mint = (key: string, above?: Micros): Ballot => this.#components.context.mint.mint(key, this.now(), above);

  readonly chooseSlot: ChooseSlot = (...args) => this.#components.router.transactions.chooseSlot(...args);

  /** Whether this node can serve requests: it votes, has loaded the user list and can reach a majority. */
  canServe(): boolean {
    return this.#components.readiness.canServe;
  }

  /** Whether this node can serve requests, and another node may be stopped. */
  ready(): boolean {
    return this.#components.readiness.state.ready;
  }

  /** Whether the peer is a voter that the failure detector considers alive. */
  reaches(peer: string): boolean {
    return this.#components.context.links.reachable(peer);
  }

  /** The node that a majority has set aside as slow, which may be this one. */
  get slowNode(): string | undefined {
    return this.#components.context.links.detector.slowNode?.node;
  }

  /** Returns how late this node's timers run, so that a client can tell a slow link from a busy node. */
  readonly lagMs = (): number => this.#components.context.links.detector.load.lagMs;

  stats(): NodeStats {
    return nodeStats(this.#components);
  }

  /** Reads every record of this node at once, repairs the damaged ones, and reports the progress. */
  readonly scrub: Scrubber['scrub'] = (report) => this.#components.background.scrubber.scrub(report);

  /** Asks a record's replicas whether this node's `damaged-…` folder still has to keep it. */
  readonly checkRedundancy: RedundancyCheck = (record, done) =>
    checkRedundancy(this.#components.context, this.#components.membership.members.config.epoch, record, done);

  /** Purges the key's tombstone immediately if all replicas have it and its grace period has passed. */
  collect(key: string, done: (collected: boolean) => void): void {
    this.#components.background.collect(key, done);
  }

  /**
   * Lists a page of the writes that this node discarded in conflicts, starting after the given cursor ('' for the first
   * page).
   */
  conflicts(...args: Parameters<AdminService['conflicts']>): void {
    listLocalConflicts(
      this.#components.admission,
      (...page) => this.#components.background.conflicts(...page),
      ...args,
    );
  }

  /** Lists keys and their ballots for a backup. */
  readonly ballots: AdminService['ballots'] = (...args) => this.#components.scans.ballots(...args);

  /** Reads full records for a backup. This node must be a replica of the keys. */
  readonly records: AdminService['records'] = (request, done) => {
    const { executeInternal: execute, ring, scans, router } = this.#components;
    const read = (): void => readBackupRecords({ execute, ring, scans }, request, done);
    if (request.createsIdentity === true) createIdentity(router.transactions, read);
    else read();
  };

  /** Changes a backup's marks on transaction slots. */
  readonly marks: AdminService['marks'] = (...args) =>
    new BackupMarkCall(this.#components.router.transactions, ...args).start(this.#components.membership.members.config);

  /** Reads this node's copy of a key without contacting or repairing any replica. */
  inspect(...args: Parameters<AdminService['inspect']>): void {
    inspectLocalCopy(this.#components.context, this.layout, ...args);
  }

  /** Stops voting and serving at once, because the store is damaged. A running scrub reports that. */
  halt(cause?: Error): void {
    this.#components.background.scrubber.storeDamageFound(cause);
    this.#components.shutdown.halt();
  }

  /** Rejects new requests, then waits for in-flight requests and disk writes to finish. */
  stop(): Promise<void> {
    return this.#components.shutdown.run();
  }
}
