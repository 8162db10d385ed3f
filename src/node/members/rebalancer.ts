/**
 * Runs this node's share of a rebalance after a join, a decommission or a change of the replication factor
 * (docs/protocol.md rule 18). The node fetches the ranges that it gains, and makes the voters agree on ranges that lose
 * a replica. When all nodes have finished, the first reachable node commits the next step.
 */
import { majority } from '../../core/level.js';
import {
  lostNodesIn,
  withNextStep,
  withVotesRestored,
  withVotesRevoked,
  type MembershipConfig,
} from '../../core/members/membership-config.js';
import type { RepairReply } from '../../core/repair/repair-message.js';
import { isLeaving, type Arc, type Ring } from '../../core/placement/ring.js';
import type { Timer } from '../../ports/clock.js';
import { requestFromPeer } from '../requests/peer-request.js';
import { forEachLimited } from '../../core/util/for-each-limited.js';
import type { MembershipContext } from './context.js';
import type { MembershipRegister } from './membership-register.js';
import { OutageTimer } from './outage-timer.js';
import { PeerRoundRobin } from './round-robin.js';
import type { Learner } from './sync/learner.js';
import type { RangeHandoff } from './sync/range-handoff.js';
import { SyncProgress, type SyncDone, type SyncTask } from './sync/sync-task.js';

interface RebalancerDeps {
  readonly context: MembershipContext;
  readonly ring: Ring;
  readonly learner: Learner;
  readonly handoff: RangeHandoff;
  readonly register: MembershipRegister;
  readonly members: {
    readonly config: MembershipConfig;
    readonly votes: boolean;
    adopt(config: MembershipConfig): void;
    askAgain(peer: string): void;
  };
}

/** The work for the key ranges in which this node has one role: learner, voter or leaving replica. */
interface SyncJob {
  readonly isSelected: SyncTask['isSelected'];
  readonly run: (task: SyncTask, done: SyncDone) => void;
}

/** Polling interval during a rebalance. */
const POLL_MS = 100;
/** How often a joining or leaving node checks whether it is still a member. */
const MEMBERSHIP_POLL_MS = 500;

export class Rebalancer {
  readonly #deps: RebalancerDeps;
  /** Membership epoch of the current rebalance step. */
  #epoch = 0;
  /** Peers that this node has finished synchronizing with in the current step. */
  readonly #syncedPeers = new Set<string>();
  readonly #peerRoundRobin = new PeerRoundRobin();
  readonly #outage = new OutageTimer();
  #membershipPolledAtMs = -Infinity;
  /** The peer that this node is synchronizing with. */
  #source: string | undefined;
  #progress = new SyncProgress();
  #isPollingProgress = false;
  #isChanging = false;
  #timer: Timer | undefined;
  #isStopped = false;

  constructor(deps: RebalancerDeps) {
    this.#deps = deps;
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  /** Advances the rebalance, and keeps polling while one is running or planned. */
  poll(): void {
    const { members, context } = this.#deps;
    this.#timer?.cancel();
    const { layout, epoch } = members.config;
    if (this.#isStopped || layout === null || (layout.goal === null && layout.move === null)) return;
    if (epoch !== this.#epoch) this.#begin(epoch);
    if (members.votes) {
      this.#learn();
      this.#lead();
    }
    if (![layout, layout.goal ?? layout].every(({ nodes }) => nodes.includes(context.self.node)))
      this.#pollMembership();
    this.#timer = context.clock.setTimer(POLL_MS, () => this.poll());
  }

  /** Reports this node's progress in the rebalance step with the given epoch. */
  answer(epoch: number): RepairReply {
    if (epoch === this.#deps.members.config.epoch && epoch === this.#epoch)
      return { kind: 'moved', permille: this.#progressPermille };
    return { kind: 'declined', reason: `this node is not running the rebalance step of membership epoch ${epoch}` };
  }

  /** This node's progress in the current rebalance step, 0 to 1. */
  get moved(): number {
    return this.#progressPermille / 1_000;
  }

  /** Polls peers for the configuration. Peers do not notify a removed node, so it would otherwise never shut down. */
  #pollMembership(): void {
    const { members, ring, context } = this.#deps;
    const nowMs = context.clock.monotonicMs();
    if (nowMs - this.#membershipPolledAtMs < MEMBERSHIP_POLL_MS) return;
    this.#membershipPolledAtMs = nowMs;
    for (const peer of ring.othersThan(context.self.node)) members.askAgain(peer);
  }

  #begin(epoch: number): void {
    this.#epoch = epoch;
    this.#syncedPeers.clear();
  }

  /** Key ranges that this node still has to synchronize in the current step. */
  get #remainingRanges(): Arc[] {
    const { ring, members, context } = this.#deps;
    if (members.config.layout?.move == null) return [];
    const { node } = context.self;
    return ring.arcs.filter((arc) => {
      const heard = arc.replicas.filter((replica) => replica === node || this.#syncedPeers.has(replica)).length;
      return this.#hasWorkFor(arc) && heard < this.#requiredSyncCount(arc);
    });
  }

  /**
   * Whether this node has work for the range: it gains the range, loses it, or votes on it while another replica is
   * dropped without a live replacement.
   */
  #hasWorkFor(arc: Arc): boolean {
    const { ring, members, context } = this.#deps;
    const { replicas, learners } = arc;
    const { node } = context.self;
    if (learners.includes(node) || isLeaving(arc, node)) return true;
    const isSettling = members.config.layout?.move?.isSettling === true;
    const isReplaced = learners.some((learner) => !lostNodesIn(members.config).includes(learner));
    return isSettling && !isReplaced && replicas.includes(node) && replicas.some((replica) => !ring.isMember(replica));
  }

  /**
   * Returns how many replicas of the key range this node must synchronize with: one to copy or hand off the range, a
   * majority in the final step before it votes.
   */
  #requiredSyncCount(arc: Arc): number {
    const { members, context } = this.#deps;
    if (members.config.layout?.move?.isSettling !== true || isLeaving(arc, context.self.node)) return 1;
    return majority(arc.replicas.length);
  }

  /** A leaving node first finishes its asynchronous writes, of which it may have the only copy (rule 33). */
  get #mustFinishWrites(): boolean {
    const { members, context } = this.#deps;
    const move = members.config.layout?.move;
    return move?.isSettling === true && !move.to.nodes.includes(context.self.node) && context.backlog.size > 0;
  }

  get #progressPermille(): number {
    const { ring } = this.#deps;
    const all = ring.arcs.filter((arc) => this.#hasWorkFor(arc)).length;
    const left = this.#remainingRanges;
    if (left.length === 0) return this.#mustFinishWrites ? 999 : 1_000;
    const { node } = this.#deps.context.self;
    const progressWith = (replica: string): number => {
      if (replica === node || this.#syncedPeers.has(replica)) return 1;
      return replica === this.#source ? this.#progress.fraction : 0;
    };
    let done = all - left.length;
    for (const arc of left)
      for (const replica of arc.replicas) done += progressWith(replica) / this.#requiredSyncCount(arc);
    return Math.min(999, Math.floor((1_000 * done) / all));
  }

  #learn(): void {
    const { members, context } = this.#deps;
    const left = this.#remainingRanges;
    const { node } = context.self;
    if (this.#source !== undefined) return;
    const replicas = new Set(left.flatMap((arc) => arc.replicas));
    const isAsked = (replica: string): boolean =>
      replica !== node && !this.#syncedPeers.has(replica) && context.links.reachable(replica);
    const peer = this.#peerRoundRobin.next([...replicas].filter(isAsked));
    if (peer === undefined) return;
    this.#source = peer;
    const epoch = this.#epoch;
    const jobs = this.#syncJobsFor(peer);
    const next = (): void => {
      const job = jobs.shift();
      if (job !== undefined) {
        this.#progress = new SyncProgress();
        job.run({ peer, isSelected: job.isSelected, progress: this.#progress }, (isComplete) => {
          if (isComplete) next();
          else this.#source = undefined;
        });
        return;
      }
      this.#source = undefined;
      if (epoch !== members.config.epoch) return;
      this.#syncedPeers.add(peer);
      this.poll();
    };
    next();
  }

  #syncJobsFor(peer: string): SyncJob[] {
    const { learner, handoff, members, context } = this.#deps;
    const { node } = context.self;
    const isShared = (arc: Arc): boolean => arc.replicas.includes(peer) && this.#hasWorkFor(arc);
    const isSettling = members.config.layout?.move?.isSettling === true;
    return [
      {
        isSelected: (arc) => isShared(arc) && arc.learners.includes(node),
        run: (task, done) => (isSettling ? learner.settle(task, done) : learner.copy(task, done)),
      },
      {
        isSelected: (arc) => isShared(arc) && arc.replicas.includes(node),
        run: (task, done) => handoff.reconcileVoters(task, done),
      },
      {
        isSelected: (arc) => isShared(arc) && isLeaving(arc, node),
        run: (task, done) => handoff.handOff(task, done),
      },
    ];
  }

  /**
   * Leads the rebalance if this is the first reachable node: polls all participants and commits the next step once they
   * are done. If a participant is unreachable, lets the replicas being replaced vote again, so that their key ranges
   * keep a quorum.
   */
  #lead(): void {
    const { ring, context } = this.#deps;
    const down = this.#outage.poll(context, this.#epoch);
    if (ring.nodes.find((node) => this.#isReachable(node)) !== context.self.node) return;
    const epoch = this.#epoch;
    if (down.length > 0) this.#change(epoch, (config) => withVotesRevoked(config, down));
    const nodes = this.#participants;
    if (!nodes.every((node) => this.#isReachable(node))) return this.#change(epoch, withVotesRestored);
    if (this.#isPollingProgress) return;
    this.#isPollingProgress = true;
    this.#pollParticipants(nodes, (areDone) => {
      this.#isPollingProgress = false;
      if (areDone) this.#change(epoch, withNextStep);
    });
  }

  #change(epoch: number, step: (config: MembershipConfig) => MembershipConfig | undefined): void {
    const { members, register } = this.#deps;
    if (this.#isChanging || epoch !== members.config.epoch || step(members.config) === undefined) return;
    this.#isChanging = true;
    const next = (config: MembershipConfig): MembershipConfig | undefined =>
      config.epoch === epoch ? step(config) : config;
    register.change(members.config, next, (config) => {
      this.#isChanging = false;
      if (config !== undefined && !this.#isStopped) members.adopt(config);
    });
  }

  #isReachable(node: string): boolean {
    const { self, links } = this.#deps.context;
    return node === self.node || links.reachable(node);
  }

  /**
   * The nodes that must finish the current rebalance step. Excludes nodes whose data was declared lost, and leaving
   * nodes that are unreachable.
   */
  get #participants(): string[] {
    const { ring, members } = this.#deps;
    const { move } = members.config.layout!;
    const lost = lostNodesIn(members.config);
    if (move === null) return [];
    const staying = move.to.nodes.filter((node) => !lost.includes(node));
    return [...staying, ...ring.nodes.filter((node) => !move.to.nodes.includes(node) && this.#isReachable(node))];
  }

  /**
   * Asks each node whether it has finished the current rebalance step. Earlier replies are not reused, because a node
   * may have crashed since.
   */
  #pollParticipants(nodes: readonly string[], done: (areDone: boolean) => void): void {
    const { context } = this.#deps;
    if (nodes.includes(context.self.node) && this.#progressPermille < 1_000) return done(false);
    let areDone = true;
    const ask = (node: string, next: () => void): void =>
      requestFromPeer(context, node, { kind: 'moved', epoch: this.#epoch }, 'moved', (reply) => {
        areDone &&= reply?.permille === 1_000;
        next();
      });
    const others = nodes.filter((node) => node !== context.self.node);
    forEachLimited(others, Infinity, ask, () => done(areDone));
  }
}
