/** What a node tells those who find out what they have missed, and what it does for others before it votes itself. */
import { SLOW_START_MS } from '../../core/defaults.js';
import { inspect } from '../../core/repair/collection.js';
import type { Learnt } from '../../core/register/learning.js';
import type { MemberRequest, RepairReply, RepairRequest } from '../../core/repair/repair-message.js';
import type { TreeKeeper } from '../repair/tree-keeper.js';
import type { GivingWay } from '../repair/giving-way.js';
import type { Members } from './members.js';
import type { Mover } from './mover.js';
import { settledRecord, type SettlingParts } from './settled-record.js';

interface MemberAnswersParts extends SettlingParts {
  readonly trees: TreeKeeper;
  readonly members: Members;
  readonly mover: Mover;
  readonly givingWay: GivingWay;
  /** Answers everything else that is asked in the background. */
  readonly others: (request: Exclude<RepairRequest, MemberRequest>, done: Done) => void;
}

type Done = (reply: RepairReply) => void;

/** Answered by nodes that are still learning, too: all of a cluster may start at once. */
const OF_TREES: readonly RepairRequest['kind'][] = ['roots', 'children', 'leaves'];

/** For so long copies wait in one step at most: a node that dies again and again must not keep them from ever ending. */
const PUT_OFF_MS_MAX = 2 * SLOW_START_MS;

export class MemberAnswers {
  /** The end of this node's own slow start. */
  #coldUntilMs = Infinity;
  #putOff: { readonly epoch: number; readonly untilMs: number } | undefined;

  constructor(private readonly parts: MemberAnswersParts) {}

  /** This node votes from now on. */
  takesPart(): void {
    this.#coldUntilMs = this.parts.tools.clock.monotonicMs() + SLOW_START_MS;
  }

  answer(from: string, request: RepairRequest, done: Done): void {
    if (this.#isPutOff(from, request)) done({ kind: 'declined', reason: 'a node is in its slow start' });
    else if (this.#canWait(from, request)) this.parts.givingWay.run(() => this.#answer(from, request, done));
    else this.#answer(from, request, done);
  }

  /**
   * Callers pay for one thing at a time: a busy node gives no copies during a slow start. No key lacks a voter meanwhile,
   * and whoever copies asks again.
   */
  #isPutOff(from: string, request: RepairRequest): boolean {
    const { ring, tools, givingWay, epoch } = this.parts;
    if (!ring.isCopying || !tools.links.isVoter(from)) return false;
    const groups = request.kind === 'roots' ? request.groups : request.kind === 'leaves' ? [request.group] : [];
    if (!groups.some((group) => this.#learns(from, group)) || !this.#isAnyCold || !givingWay.isBusy) return false;
    const nowMs = tools.clock.monotonicMs();
    if (this.#putOff?.epoch !== epoch()) this.#putOff = { epoch: epoch(), untilMs: nowMs + PUT_OFF_MS_MAX };
    return nowMs < this.#putOff.untilMs;
  }

  /** This node, or one of those that stay: one that is removed because it dies all the time must not hold that up. */
  get #isAnyCold(): boolean {
    const { members, tools } = this.parts;
    const { links, clock } = tools;
    if (clock.monotonicMs() < this.#coldUntilMs) return true;
    return members.seats.layout?.move?.to.nodes.some((node) => links.isUp(node) && links.isCold(node)) === true;
  }

  #learns(node: string, group: string): boolean {
    return this.parts.ring.arcs.some((arc) => arc.group === group && arc.learners.includes(node));
  }

  /**
   * Keys that a node gets anew can. Those that it has and is behind with cannot, be it by repair or after a restart: they
   * lack a voter meanwhile, and a copy that is behind costs callers more than its repair does.
   */
  #canWait(from: string, request: RepairRequest): boolean {
    const { ring, members } = this.parts;
    if (request.kind !== 'leaves' && request.kind !== 'record') return false;
    if (members.seats.learner?.node === from) return true;
    return this.#learns(from, request.kind === 'record' ? ring.arcOf(request.key).group : request.group);
  }

  #answer(from: string, request: RepairRequest, done: Done): void {
    const { members, mover, trees, tools, others } = this.parts;
    switch (request.kind) {
      case 'seats':
        return members.hear(from, request, done);
      case 'exchange':
        return members.exchange(request, done);
      case 'moved':
        return done(mover.answer(request.epoch));
      case 'ahead':
        if (request.epoch !== members.seats.epoch)
          return done({ kind: 'declined', reason: `this node goes by the seats of epoch ${members.seats.epoch}` });
        return done({ kind: 'ahead', ...trees.ahead(request.after), floor: tools.replica.floor });
      case 'record':
        if (!request.settled) return tools.replica.durable(request.key, toldTo(done));
        if (members.votes) return settledRecord(this.parts, request.key, toldTo(done));
        return done({ kind: 'declined', reason: members.standing.reason });
      case 'inspect':
        if (!members.votes) return done({ kind: 'declined', reason: members.standing.reason });
        return tools.replica.durable(request.key, (record) =>
          done({ kind: 'inspected', ...inspect(record), epoch: members.seats.epoch }),
        );
      default:
        if (members.votes || OF_TREES.includes(request.kind)) others(request, done);
        else done({ kind: 'declined', reason: members.standing.reason });
    }
  }
}

function toldTo(done: Done): (record: Learnt | undefined) => void {
  return (record) => {
    if (record === undefined) return done({ kind: 'declined', reason: 'its voters do not agree yet' });
    const { accepted, state, maxOpTime } = record;
    done({ kind: 'record', accepted, state, maxOpTime });
  };
}
