/** Puts the rooms together that decide whether a node takes part, and hands on what other nodes ask in the background. */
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
  /** The cluster as it was when it was made. */
  readonly cluster: NodeOptions['cluster'];
  /** Carries out a request of the node's own. */
  readonly execute: Kv['execute'];
  /** This node goes by other seats from now on. */
  readonly onSeats: () => void;
}

export interface TakingPart {
  readonly members: Members;
  readonly mover: Mover;
  readonly changes: MemberChanges;
  /** What the links to the other nodes ask for. */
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
