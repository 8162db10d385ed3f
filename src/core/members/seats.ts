/** Who votes (PROTOCOL.md rule 18): the nodes of the cluster, each from its log, but for one that is still learning. */
import {
  advanced,
  calledOff,
  takenBack,
  withChange,
  withGoingFirst,
  type Layout,
  type LayoutChange,
} from './layout.js';

export interface Seat {
  readonly node: string;
  /** The identity of its log. */
  readonly log: string;
}

export interface Seats {
  /** Rises with every change, and the higher one holds. What nodes ask and answer belongs to one epoch. */
  readonly epoch: number;
  /** It could not prove what it remembers, and votes once it has learnt it; null: all vote. */
  readonly learner: Seat | null;
  /** The logs that have taken the place of others. */
  readonly logs: Readonly<{ [node: string]: string }>;
  /** null: as it was when the cluster was made. */
  readonly layout: Layout | null;
}

/** Of a cluster in which no log was ever replaced. */
export const FIRST_SEATS: Seats = { epoch: 1, learner: null, logs: {}, layout: null };

/** Stands for the log of a node whose memory was given up; none has this identity. */
const GIVEN_UP = '0'.repeat(16);

/** Nodes whose memory an operator has given up, and that have not learnt anew since. */
export function lostIn({ logs }: Seats): readonly string[] {
  return Object.keys(logs).filter((node) => logs[node] === GIVEN_UP);
}

/**
 * Rule 18i: from here on what is left counts as all there is. Those that are given up learn from it like any node with a new
 * disk. `kept`: the node that is asked, whose own memory may be in doubt. `jump`: at random, so that no two such decisions
 * are ever taken for one, and far above what the lost nodes may have reached by themselves.
 */
export function withoutLost(seats: Seats, lost: readonly string[], kept: Seat, jump: number): Seats {
  const logs = { ...seats.logs, [kept.node]: kept.log, ...Object.fromEntries(lost.map((node) => [node, GIVEN_UP])) };
  const layout = seats.layout && calledOff(seats.layout);
  return { epoch: seats.epoch + jump, learner: null, logs, layout };
}

/** The seats while a node learns, or undefined: another one does, or this one is to leave and has no keys any more. */
export function withLearner(seats: Seats, learner: Seat): Seats | undefined {
  // Asked once more, or heard late: whoever is in doubt again comes with another log.
  if (isLearning(seats, learner) || isSeated(seats, learner)) return seats;
  if (seats.learner !== null && seats.learner.node !== learner.node) return undefined;
  if (seats.layout !== null && !keepsKeys(seats.layout, learner.node)) return undefined;
  // The one that learns comes first: keys that were moving stay where they are until it votes.
  const layout = seats.layout && calledOff(seats.layout);
  return { ...seats, epoch: seats.epoch + 1, learner, layout };
}

/** Now, or once what was asked for is done. */
function keepsKeys({ nodes, move, goal }: Layout, node: string): boolean {
  return [nodes, move?.to.nodes, goal?.nodes].some((those) => those?.includes(node) === true);
}

/** The seats once it votes, or undefined: it was not learning, and does not vote from this log. */
export function withVoter(seats: Seats, { node, log }: Seat): Seats | undefined {
  if (isLearning(seats, { node, log }))
    return { ...seats, epoch: seats.epoch + 1, learner: null, logs: { ...seats.logs, [node]: log } };
  if (seats.logs[node] !== log) return undefined;
  return isMistaken(seats, { node, log }) ? { ...seats, epoch: seats.epoch + 1, learner: null } : seats;
}

/** This node votes, and an earlier process of it, which had asked to learn, was heard late: rule 18f calls that off. */
export function isMistaken({ learner, logs }: Seats, { node, log }: Seat): boolean {
  return learner?.node === node && learner.log !== log && logs[node] === log;
}

/** It has learnt what it had to: the others have taken its new log for the one before. */
export function isSeated({ logs }: Seats, { node, log }: Seat): boolean {
  return logs[node] === log;
}

export function isLearning({ learner }: Seats, { node, log }: Seat): boolean {
  return learner?.node === node && learner.log === log;
}

/**
 * The seats on the way to other members, or why there cannot be such. `layout`: of a cluster that was never changed.
 * `answers`: whether a node takes part, as far as is known.
 */
export function withMembers(
  seats: Seats,
  layout: Layout,
  change: LayoutChange,
  answers: (node: string) => boolean,
): Seats | string {
  const [present, lost] = [seats.layout ?? layout, lostIn(seats)];
  const asked = withChange(present, change, lost);
  if (typeof asked === 'string') return asked;
  const going = change.kind === 'remove' ? change.node : undefined;
  // Nobody else learns, and no keys move, while it does. If it lives and still keeps keys, it asks again.
  const learner = seats.learner?.node === going ? null : seats.learner;
  const next = going === undefined || learner !== null || answers(going) ? asked : withGoingFirst(asked, going, lost);
  if (next === present && learner === seats.learner) return seats;
  return { ...seats, epoch: seats.epoch + 1, learner, layout: next };
}

/** Once everybody has done the present step, or while there is none; undefined: nothing is to be done now. */
export function withNextStep(seats: Seats): Seats | undefined {
  const { layout, learner } = seats;
  if (layout === null || learner !== null || (layout.goal === null && layout.move === null)) return undefined;
  return { ...seats, epoch: seats.epoch + 1, layout: advanced(layout) };
}

/** Those who have given seats up vote again; undefined: nobody has. */
export function withSeatsBack(seats: Seats): Seats | undefined {
  if (seats.layout?.move?.isSettling !== true) return undefined;
  return { ...seats, epoch: seats.epoch + 1, layout: takenBack(seats.layout) };
}
