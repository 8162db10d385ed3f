/**
 * Handles membership and catch-up requests from peers. Most other repair requests are declined until this node votes.
 */
import { isDamaged } from '../../core/register/damaged-record.js';
import { SLOW_START_MS } from '../../core/defaults.js';
import { NO_BALLOT } from '../../core/register/ballot.js';
import { inspect } from '../../core/repair/tombstone-gc.js';
import type { TransferredRecord } from '../../core/register/replica-catch-up.js';
import type { MemberRequest, RepairReply, RepairRequest } from '../../core/repair/repair-message.js';
import type { MerkleIndex } from '../repair/merkle-index.js';
import type { TransferThrottle } from '../repair/transfer-throttle.js';
import type { MemberLifecycle } from './member-lifecycle.js';
import type { Rebalancer } from './rebalancer.js';
import { readSettledRecord, type MajorityRecordDeps } from './majority-record.js';

interface MembershipHandlerDeps extends MajorityRecordDeps {
  readonly trees: MerkleIndex;
  readonly members: MemberLifecycle;
  readonly rebalancer: Rebalancer;
  readonly throttle: TransferThrottle;
  /** Handles all background requests that are not about membership. */
  readonly others: (request: Exclude<RepairRequest, MemberRequest>, done: Done) => void;
}

type Done = (reply: RepairReply) => void;

/** Merkle tree requests are served before this node votes, because all nodes may be starting at the same time. */
const MERKLE_REQUESTS: readonly RepairRequest['kind'][] = ['roots', 'children', 'leaves', 'recent'];

/** Maximum time that copying is postponed per rebalance step, so that a crash-looping node cannot block it forever. */
const POSTPONE_MS_MAX = 2 * SLOW_START_MS;

export class MembershipHandler {
  /** Monotonic time at which this node's warm-up period after startup ends. */
  #warmUpEndsAtMs = Infinity;
  #postponed: { readonly epoch: number; readonly untilMs: number } | undefined;

  constructor(private readonly deps: MembershipHandlerDeps) {}

  /**
   * Begins this node's warm-up period, during which it may postpone bulk copies. Called when the node becomes a voter.
   */
  onVoting(): void {
    this.#warmUpEndsAtMs = this.deps.context.clock.monotonicMs() + SLOW_START_MS;
  }

  answer(from: string, request: RepairRequest, done: Done): void {
    if (this.#isPostponed(from, request))
      done({ kind: 'declined', reason: 'copying is postponed while a restarted node warms up' });
    else if (this.#mayThrottle(from, request)) this.deps.throttle.run(() => this.#answer(from, request, done));
    else this.#answer(from, request, done);
  }

  /**
   * Whether to postpone a rebalance's bulk copy. A busy node does so while any node is warming up after a restart,
   * because both slow clients down. Waiting is safe: keys keep all their replicas, and the requester retries.
   */
  #isPostponed(from: string, request: RepairRequest): boolean {
    const { ring, context, throttle, epoch } = this.deps;
    if (!ring.isCopying || !context.links.isVoter(from)) return false;
    const groups = 'groups' in request ? request.groups : 'leaves' in request ? [request.group] : [];
    if (!groups.some((group) => this.#isLearnerOfGroup(from, group)) || !this.#isAnyNodeWarmingUp || !throttle.isBusy)
      return false;
    const nowMs = context.clock.monotonicMs();
    if (this.#postponed?.epoch !== epoch()) this.#postponed = { epoch: epoch(), untilMs: nowMs + POSTPONE_MS_MAX };
    return nowMs < this.#postponed.untilMs;
  }

  /**
   * Whether this node, or any node that remains after the rebalance, is warming up after a restart. Leaving nodes are
   * ignored, so that a crash-looping node cannot delay its own decommission.
   */
  get #isAnyNodeWarmingUp(): boolean {
    const { members, context } = this.deps;
    const { links, clock } = context;
    if (clock.monotonicMs() < this.#warmUpEndsAtMs) return true;
    return members.config.layout?.move?.to.nodes.some((node) => links.isUp(node) && links.isCold(node)) === true;
  }

  #isLearnerOfGroup(node: string, group: string): boolean {
    return this.deps.ring.arcs.some((arc) => arc.group === group && arc.learners.includes(node));
  }

  /**
   * Whether the request may be throttled, which applies only to transfers to a learner. Repair and catch-up after a
   * restart run at full speed, because a missing voter or stale replica costs clients more than the transfer does.
   */
  #mayThrottle(from: string, request: RepairRequest): boolean {
    const { ring, members } = this.deps;
    if (request.kind === 'stream') return true;
    if (request.kind !== 'leaves' && request.kind !== 'recent' && request.kind !== 'record') return false;
    if (members.config.learner?.node === from) return true;
    return this.#isLearnerOfGroup(from, request.kind === 'record' ? ring.arcOf(request.key).group : request.group);
  }

  #answer(from: string, request: RepairRequest, done: Done): void {
    const { members, rebalancer, trees, context, others } = this.deps;
    switch (request.kind) {
      case 'membership':
        return members.onPeerStatus(from, request, done);
      case 'exchange':
        return members.exchange(request, done);
      case 'moved':
        return done(rebalancer.answer(request.epoch));
      case 'ahead':
        if (request.epoch !== members.config.epoch)
          return done({
            kind: 'declined',
            reason: `the request is for membership epoch ${request.epoch}, but this node is at epoch ${members.config.epoch}`,
          });
        return done({ kind: 'ahead', ...trees.ahead(request.after), floor: context.replica.floor });
      case 'record':
        if (!request.settled)
          return context.replica.durable(request.key, (record) => replyWithRecord(done)(withoutDamagedState(record)));
        if (members.votes) return readSettledRecord(this.deps, request.key, replyWithRecord(done));
        return done({ kind: 'declined', reason: members.memberStatus.reason });
      case 'inspect':
        if (!members.votes) return done({ kind: 'declined', reason: members.memberStatus.reason });
        return context.replica.durable(request.key, (record) =>
          done({ kind: 'inspected', ...inspect(record), epoch: members.config.epoch }),
        );
      default:
        if (members.votes || MERKLE_REQUESTS.includes(request.kind)) others(request, done);
        else done({ kind: 'declined', reason: members.memberStatus.reason });
    }
  }
}

/**
 * Returns the record to send to a peer, or an empty record if the local one is damaged. The peer then keeps its own
 * copy, so two damaged replicas never wait for each other, and a lost key does not keep a node from starting (rule
 * 28e).
 */
function withoutDamagedState(record: TransferredRecord): TransferredRecord {
  return isDamaged(record) ? { accepted: NO_BALLOT, state: null, maxOpTime: record.maxOpTime } : record;
}

function replyWithRecord(done: Done): (record: TransferredRecord | undefined) => void {
  return (record) => {
    if (record === undefined) return done({ kind: 'declined', reason: 'the voters do not agree on this key yet' });
    const { accepted, state, maxOpTime } = record;
    done({ kind: 'record', accepted, state, maxOpTime });
  };
}
