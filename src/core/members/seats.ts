/**
 * The membership configuration and its transitions (docs/protocol.md rule 18). A voter is identified by its node id and
 * WAL id. The configuration is stored as JSON, so its property names are part of the disk format.
 */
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
  /** The id of the node's WAL. */
  readonly log: string;
}

export interface Seats {
  /** Increases with every change; the highest epoch wins. Peer requests and replies are valid in one epoch only. */
  readonly epoch: number;
  /** The node that is recovering from possible data loss and cannot vote yet, if any. */
  readonly learner: Seat | null;
  /** The current WAL id of each node whose original WAL was replaced. */
  readonly logs: Readonly<{ [node: string]: string }>;
  /** Null until the first change to the nodes or the replication factor. */
  readonly layout: Layout | null;
}

/** The membership configuration of a new cluster. */
export const FIRST_SEATS: Seats = { epoch: 1, learner: null, logs: {}, layout: null };

/** The placeholder WAL id of a node whose data was declared lost. */
const GIVEN_UP = '0'.repeat(16);

/** Returns the nodes that were declared lost and have not recovered since. */
export function lostIn({ logs }: Seats): readonly string[] {
  return Object.keys(logs).filter((node) => logs[node] === GIVEN_UP);
}

/**
 * Declares the data of the `lost` nodes gone (rule 18i). They recover from the survivors like nodes with new disks.
 *
 * @param kept - the node that handles the request, which is trusted even if it may have lost data
 * @param jump - a large random epoch increment, so that the result differs from any concurrent declaration and exceeds
 * any epoch that the lost nodes reached
 */
export function withoutLost(seats: Seats, lost: readonly string[], kept: Seat, jump: number): Seats {
  const logs = { ...seats.logs, [kept.node]: kept.log, ...Object.fromEntries(lost.map((node) => [node, GIVEN_UP])) };
  const layout = seats.layout && calledOff(seats.layout);
  return { epoch: seats.epoch + jump, learner: null, logs, layout };
}

/** Makes a node the learner. Returns undefined if another node is the learner or this one stores no keys. */
export function withLearner(seats: Seats, learner: Seat): Seats | undefined {
  // Ignore a duplicate or delayed request. A node that loses data again comes back with a new WAL id.
  if (isLearning(seats, learner) || isSeated(seats, learner)) return seats;
  if (seats.learner !== null && seats.learner.node !== learner.node) return undefined;
  if (seats.layout !== null && !keepsKeys(seats.layout, learner.node)) return undefined;
  // Recovery takes priority: the rebalance is suspended until the learner votes.
  const layout = seats.layout && calledOff(seats.layout);
  return { ...seats, epoch: seats.epoch + 1, learner, layout };
}

/** Whether the node stores keys now or will after the pending changes. */
function keepsKeys({ nodes, move, goal }: Layout, node: string): boolean {
  return [nodes, move?.to.nodes, goal?.nodes].some((those) => those?.includes(node) === true);
}

/** Promotes the learner to voter. Returns undefined if this WAL belongs to neither the learner nor a voter. */
export function withVoter(seats: Seats, { node, log }: Seat): Seats | undefined {
  if (isLearning(seats, { node, log }))
    return { ...seats, epoch: seats.epoch + 1, learner: null, logs: { ...seats.logs, [node]: log } };
  if (seats.logs[node] !== log) return undefined;
  return isMistaken(seats, { node, log }) ? { ...seats, epoch: seats.epoch + 1, learner: null } : seats;
}

/** Whether a delayed request from an earlier process made this voter a learner by mistake. Rule 18f undoes that. */
export function isMistaken({ learner, logs }: Seats, { node, log }: Seat): boolean {
  return learner?.node === node && learner.log !== log && logs[node] === log;
}

/** Whether the node has finished recovery and votes with this replacement WAL. */
export function isSeated({ logs }: Seats, { node, log }: Seat): boolean {
  return logs[node] === log;
}

export function isLearning({ learner }: Seats, { node, log }: Seat): boolean {
  return learner?.node === node && learner.log === log;
}

/**
 * Returns the configuration with a membership change requested, or an error message.
 *
 * @param layout - the initial layout, used if the membership has never changed
 * @param answers - whether a node is currently responsive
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
  // A learner blocks rebalancing and other recoveries, so clear it when it is removed. If it is alive and still stores
  // keys, it asks to be the learner again.
  const learner = seats.learner?.node === going ? null : seats.learner;
  const next = going === undefined || learner !== null || answers(going) ? asked : withGoingFirst(asked, going, lost);
  if (next === present && learner === seats.learner) return seats;
  return { ...seats, epoch: seats.epoch + 1, learner, layout: next };
}

/** Starts the next rebalance phase. Returns undefined if none is pending or a learner is recovering. */
export function withNextStep(seats: Seats): Seats | undefined {
  const { layout, learner } = seats;
  if (layout === null || learner !== null || (layout.goal === null && layout.move === null)) return undefined;
  return { ...seats, epoch: seats.epoch + 1, layout: advanced(layout) };
}

/** Restores the votes of outgoing replicas. Returns undefined if none has stopped voting. */
export function withSeatsBack(seats: Seats): Seats | undefined {
  if (seats.layout?.move?.isSettling !== true) return undefined;
  return { ...seats, epoch: seats.epoch + 1, layout: takenBack(seats.layout) };
}
