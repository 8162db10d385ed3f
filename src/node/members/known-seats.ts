/**
 * Who votes and who keeps keys, as this node knows it (PROTOCOL.md rule 18a): newer seats take the place of older ones,
 * durably.
 */
import { isMistaken, lostIn, type Seat, type Seats } from '../../core/members/seats.js';
import { hasSeat, keeps, type Arc, type Ring } from '../../core/ring.js';
import type { HeardLogs } from '../peers/heard-logs.js';
import { seatsNote } from '../replica/node-memory.js';
import type { Tools } from '../requests/tools.js';

export interface KnownSeatsParts {
  readonly tools: Tools;
  readonly ring: Ring;
  readonly heard: HeardLogs;
  /** Other nodes keep keys from now on, or will. */
  readonly onLayout: () => void;
}

export class KnownSeats {
  readonly #parts: KnownSeatsParts;
  #seats: Seats;
  /** The newest that it has heard of: it goes by them as soon as they are written. */
  #newest: Seats;

  constructor(parts: KnownSeatsParts, seats: Seats) {
    this.#parts = parts;
    this.#seats = seats;
    this.#newest = seats;
  }

  get now(): Seats {
    return this.#seats;
  }

  /** This node is no member any more. */
  get isRemoved(): boolean {
    const { layout } = this.#seats;
    return layout !== null && layout.addresses[this.#parts.tools.self.node] === undefined;
  }

  /** An operator has given up what this node remembers. */
  get isLost(): boolean {
    return lostIn(this.#seats).includes(this.#parts.tools.self.node);
  }

  /** Of a new node nobody has counted on anything yet. */
  get hasKeys(): boolean {
    const { ring, tools } = this.#parts;
    return ring.homeSets.some((homes) => homes.includes(tools.self.node));
  }

  /**
   * Whether it has to know these keys before it votes. Those that it only copies it learns afterwards, like any node that
   * gets keys; once they are settled, an earlier process of it may have said that it has them.
   */
  isCountedOn(arc: Arc): boolean {
    const { node } = this.#parts.tools.self;
    const isCopied = this.#seats.learner === null && this.#parts.ring.isCopying;
    return isCopied ? hasSeat(arc, node) : keeps(arc, node);
  }

  /** Whether this node, which votes, is taken for an earlier process of its own that wanted to learn. */
  isMistakenFor(seat: Seat): boolean {
    return isMistaken(this.#seats, seat);
  }

  mayVote(peer: string): boolean {
    return this.#seats.learner?.node !== peer && this.#parts.tools.links.doubt(peer) === undefined;
  }

  /**
   * `done` is told whether they are new, once this node goes by them or by newer ones: from then on it answers under older
   * ones no more. `isWritten` false: nothing may be written into its log yet.
   */
  adopt(seats: Seats, isWritten: boolean, done: (isNew: boolean) => void): void {
    const { tools, heard } = this.#parts;
    const use = (): void => {
      const isNew = seats.epoch > this.#seats.epoch;
      if (isNew) this.#use(seats);
      done(isNew);
    };
    if (seats.epoch > this.#newest.epoch) {
      this.#newest = seats;
      heard.expect(this.#logsIn(seats));
    }
    if (!isWritten || seats.epoch <= this.#seats.epoch) return use();
    this.write();
    tools.replica.whenWritten(use);
  }

  /** Notes the newest seats: older ones may not take the place of those that are being written. */
  write(): void {
    this.#parts.tools.replica.note(seatsNote(this.#newest));
  }

  #use(seats: Seats): void {
    const { tools, ring, heard, onLayout } = this.#parts;
    const { layout } = seats;
    const lost = lostIn(seats);
    const lostBefore = lostIn(this.#seats);
    const given = lost.filter((node) => !lostBefore.includes(node));
    const isMoved = layout !== null && JSON.stringify(layout) !== JSON.stringify(this.#seats.layout);
    const isOther = isMoved || lost.join() !== lostBefore.join();
    const firstNew = this.#seats.epoch + 1;
    this.#seats = seats;
    if (given.length > 0)
      tools.log.warn({ lost: given }, 'An operator has accepted that what these nodes remembered is lost');
    if (isOther) ring.become({ nodes: ring.nodes, replicas: ring.replicas, ...layout, lost });
    if (isMoved) tools.links.know(layout.addresses);
    tools.links.newEpoch();
    for (const [peer, log] of this.#logsIn(seats)) heard.replaced(peer, log, firstNew);
    for (const peer of this.#peersIn(seats)) if (!this.mayVote(peer)) tools.links.votes(peer, false);
    if (isOther) onLayout();
  }

  /** One that waits for its turn to join is in no ring yet, and can lose its disk like any other. */
  #peersIn({ layout }: Seats): string[] {
    const { tools, ring } = this.#parts;
    return (layout === null ? ring.members : Object.keys(layout.addresses)).filter((node) => node !== tools.self.node);
  }

  /** Of the peers whose first log has been replaced, or is being. */
  #logsIn(seats: Seats): Map<string, string> {
    const logs = new Map<string, string>();
    for (const peer of this.#peersIn(seats)) {
      const log = seats.learner?.node === peer ? seats.learner.log : seats.logs[peer];
      if (log !== undefined) logs.set(peer, log);
    }
    return logs;
  }
}
