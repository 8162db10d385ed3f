/** Wires up the membership and rebalance components, and routes background requests from peers to them. */
import type { Kv } from '../ports/kv.js';
import { Learner } from './members/learner.js';
import { MemberAnswers } from './members/member-answers.js';
import { MemberChanges } from './members/member-changes.js';
import { Members, type MembersParts } from './members/members.js';
import { Mover } from './members/mover.js';
import { SeatRegister } from './members/seat-register.js';
import type { NodeOptions } from './node-options.js';
import type { PeerService } from './peers/peer-service.js';
import type { Background } from './repair/background.js';

interface TakingPartParts extends Omit<MembersParts, 'learner' | 'register' | 'onSeats' | 'onLayout'> {
  readonly background: Background;
  /** The cluster's initial configuration. */
  readonly cluster: NodeOptions['cluster'];
  /** Executes an internal request. */
  readonly execute: Kv['execute'];
  /** Called when the membership configuration changes, and when this node becomes a voter. */
  readonly onSeats: () => void;
}

export interface TakingPart {
  readonly members: Members;
  readonly mover: Mover;
  readonly changes: MemberChanges;
  /** Handlers for peer requests and link events. */
  readonly service: Pick<PeerService, 'members' | 'background'>;
}

export function takingPart(parts: TakingPartParts): TakingPart {
  const { tools, ring, background, execute } = parts;
  const { trees, mender, givingWay } = background;
  const learner = new Learner({ tools, ring, trees, mender, givingWay, epoch: () => members.seats.epoch });
  const register = new SeatRegister(tools, execute, (seats) => members.adopt(seats));
  const members: Members = new Members({
    ...parts,
    learner,
    register,
    onVote: () => {
      answers.takesPart();
      parts.onVote();
    },
    onSeats: () => {
      learner.forgetEarlier();
      mover.look();
      parts.onSeats();
    },
    onLayout: () => trees.replant(),
  });
  const mover = new Mover({ tools, ring, learner, register, members });
  const answers = new MemberAnswers({
    tools,
    ring,
    trees,
    mender,
    members,
    mover,
    givingWay,
    epoch: () => members.seats.epoch,
    others: (request, done) => background.answer(request, done),
  });
  return {
    members,
    mover,
    changes: new MemberChanges({ tools, cluster: parts.cluster, members, register }),
    service: {
      members,
      background: {
        linkUp: (peer) => background.linkUp(peer),
        otherEpoch: (peer) => {
          background.otherEpoch(peer);
          members.askAgain(peer);
        },
        answer: (...asked) => answers.answer(...asked),
      },
    },
  };
}
