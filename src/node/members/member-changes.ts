/** What operators ask of the members: which nodes there are to be, and how many keep each key (PROTOCOL.md rule 18). */
import type { ErrorDetails } from '../../core/errors.js';
import type { Layout, MemberChange } from '../../core/members/layout.js';
import { lossOf } from '../../core/members/loss.js';
import { withoutLost, withMembers, type Seats } from '../../core/members/seats.js';
import type { RefusedChange } from '../../ports/admin.js';
import type { Tools } from '../requests/tools.js';
import type { Members } from './members.js';
import type { SeatRegister } from './seat-register.js';

interface MemberChangesParts {
  /** The cluster as it was when it was made. */
  readonly cluster: Omit<Layout, 'goal' | 'move'>;
  readonly members: Pick<Members, 'votes' | 'standing' | 'seats' | 'seat' | 'adopt'>;
  readonly register: SeatRegister;
  readonly tools: Tools;
}

/** By so much at most an accepted loss raises the epoch. */
const JUMP_MAX = 2 ** 20;

export class MemberChanges {
  readonly #parts: MemberChangesParts;

  constructor(parts: MemberChangesParts) {
    this.#parts = parts;
  }

  get layout(): Layout {
    const { cluster, members } = this.#parts;
    const { nodes, replicas, addresses } = cluster;
    return members.seats.layout ?? { nodes, replicas, addresses, goal: null, move: null };
  }

  /** `done` is told why not, or nothing once the cluster has taken it on: the keys move from then on. */
  ask(change: MemberChange, done: (refused: RefusedChange | undefined) => void): void {
    const { members, register, tools } = this.#parts;
    if (change.kind === 'accept-loss') return this.#acceptLoss(change.lost, done);
    if (!members.votes) return done({ code: 'UNAVAILABLE', reason: members.standing.reason });
    let refused: RefusedChange | undefined;
    const isHere = (node: string): boolean => node === tools.self.node || tools.links.reachable(node);
    // A node that goes first leaves keys with fewer copies for a while: a moment of silence is not enough for that.
    const wereHere = this.layout.nodes.filter(isHere);
    const answers = (node: string): boolean => wereHere.includes(node) || isHere(node);
    const step = (seats: Seats): Seats | undefined => {
      const next = withMembers(seats, this.layout, change, answers);
      if (typeof next !== 'string') return next;
      refused = { code: 'INVALID_ARGUMENT', reason: next };
      return undefined;
    };
    register.change(members.seats, step, (seats, error) => {
      if (seats === undefined) done(refused ?? notTakenOn(error));
      else members.adopt(seats, () => done(undefined));
    });
  }

  /**
   * Rule 18i. No majority can be asked, so this node alone decides; whoever hears of it goes by it, and the lost ones learn as
   * after any loss.
   */
  #acceptLoss(lost: readonly string[], done: (refused: RefusedChange | undefined) => void): void {
    const { members, tools } = this.#parts;
    const reason = this.#needlessOrWrong(lost);
    if (reason !== undefined) return done({ code: 'INVALID_ARGUMENT', reason });
    const jump = 1 + (Number.parseInt(tools.random.hex64().slice(0, 8), 16) % JUMP_MAX);
    members.adopt(withoutLost(members.seats, lost, members.seat, jump), () => done(undefined));
  }

  /** Why this loss must not be accepted; undefined: it may. */
  #needlessOrWrong(lost: readonly string[]): string | undefined {
    const { members, tools } = this.#parts;
    const { self, links } = tools;
    const { nodes, replicas } = this.layout;
    const unknown = lost.filter((node) => !nodes.includes(node));
    if (unknown.length > 0) return `${unknown.join(', ')} is no member`;
    if (lost.includes(self.node)) return `${self.node} was asked, and is to be given up itself: ask one that is kept`;
    const others = nodes.filter((node) => node !== self.node && !lost.includes(node));
    const alive = lost.filter((node) => links.isUp(node) && links.isVoter(node));
    if (alive.length > 0) return `${alive.join(', ')} takes part: nothing of it is lost`;
    const missing = others.filter((node) => !links.isUp(node) || !links.isVoter(node));
    if (missing.length > 0) return `${missing.join(', ')} does not take part: wait for it, or accept its loss, too`;
    if (!members.votes && members.standing.phase !== 'in doubt') return members.standing.reason;
    if (!members.votes && others.length > 0) return `${self.node} is in doubt itself: ask one that takes part`;
    if (lossOf({ nodes, replicas }, lost).still === 0 && members.votes)
      return 'every key has a majority without them: start them again, or remove them';
    return undefined;
  }
}

/** `error`: of the write of the seats; undefined: they could not even be read. */
function notTakenOn(error: ErrorDetails | undefined): RefusedChange {
  if (error?.definite === false) return { code: 'OUTCOME_UNKNOWN', reason: 'no majority has confirmed it' };
  const isOvertaken = error?.code === 'CONDITION_FAILED';
  return {
    code: 'UNAVAILABLE',
    reason: isOvertaken ? 'another change came in between' : 'too few nodes have answered',
  };
}
