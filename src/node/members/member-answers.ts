/** What a node tells those who find out what they have missed, and what it does for others before it votes itself. */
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

export class MemberAnswers {
  constructor(private readonly parts: MemberAnswersParts) {}

  answer(from: string, request: RepairRequest, done: Done): void {
    if (this.#canWait(from, request)) this.parts.givingWay.run(() => this.#answer(from, request, done));
    else this.#answer(from, request, done);
  }

  /**
   * Keys that a node gets anew can. Those that it has and is behind with cannot, be it by repair or after a restart: they
   * lack a voter meanwhile, and a copy that is behind costs callers more than its repair does.
   */
  #canWait(from: string, request: RepairRequest): boolean {
    const { ring, members } = this.parts;
    if (request.kind !== 'leaves' && request.kind !== 'record') return false;
    if (members.seats.learner?.node === from) return true;
    const arc =
      request.kind === 'record' ? ring.arcOf(request.key) : ring.arcs.find(({ group }) => group === request.group);
    return arc?.learners.includes(from) === true;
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
        return done({ kind: 'declined', reason: members.reason });
      case 'inspect':
        if (!members.votes) return done({ kind: 'declined', reason: members.reason });
        return tools.replica.durable(request.key, (record) =>
          done({ kind: 'inspected', ...inspect(record), epoch: members.seats.epoch }),
        );
      default:
        if (members.votes || OF_TREES.includes(request.kind)) others(request, done);
        else done({ kind: 'declined', reason: members.reason });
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
