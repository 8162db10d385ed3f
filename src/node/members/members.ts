/**
 * The state machine that decides when this node may vote (docs/protocol.md rules 2 and 18). At startup the node checks
 * its write-ahead log (WAL) against the positions that its peers have recorded, and catches up with them. If the WAL
 * was replaced or may have lost entries, the node rejoins as a learner and votes again only after it has fetched the
 * records that a majority agrees on.
 */
import { majority } from '../../core/level.js';
import type { LogMark } from '../../core/members/log-mark.js';
import { isLearning, isSeated, withLearner, withVoter, type Seat, type Seats } from '../../core/members/seats.js';
import { standingOf, type MemberPhase, type Standing } from '../../core/members/standing.js';
import type { RepairReply, RepairRequest } from '../../core/repair/repair-message.js';
import { hasSeat, type Arc } from '../../core/ring.js';
import type { Timer } from '../../ports/clock.js';
import { askPeer } from '../repair/ask-once.js';
import { doubtNote, logNote, membersNote, type NodeMemory } from '../replica/node-memory.js';
import { KnownSeats, type KnownSeatsParts } from './known-seats.js';
import type { Learner } from './learner.js';
import type { SeatRegister } from './seat-register.js';
import { InTurn } from './in-turn.js';
import { Witnesses } from './witnesses.js';

export interface MembersParts extends KnownSeatsParts {
  readonly memory: NodeMemory;
  /** This node's WAL position at startup. */
  readonly position: number;
  /** Whether the local startup checks found no sign of lost data. */
  readonly isWhole: boolean;
  readonly learner: Learner;
  readonly register: SeatRegister;
  /** Called when this node becomes a voter. */
  readonly onVote: () => void;
  /** Called when the membership configuration changes, and when this node becomes a voter. */
  readonly onSeats: () => void;
  /** Called once this node is decommissioned and a majority of the remaining nodes knows it. */
  readonly onRemoved: () => void;
  /** Called if this node is found to have lost data after it became a voter. The node must restart. */
  readonly onDoubt: (doubt: string) => void;
}

type Asked<K> = Extract<RepairRequest, { readonly kind: K }>;
type Answer = (reply: RepairReply) => void;

/** Interval for retrying peers and advancing the state machine. */
const LOOK_MS = 100;

export class Members {
  readonly #parts: MembersParts;
  /** Whether this node may trust its own disk if a peer does not respond (docs/protocol.md rule 2e). */
  readonly #isTrusted: boolean;
  readonly #witnesses: Witnesses;
  /** Peers that this node has finished synchronizing with in the current phase. */
  readonly #learnt = new Set<string>();
  readonly #known: KnownSeats;
  #log: string;
  #phase: MemberPhase = 'asking';
  #doubt = '';
  #isBusy = false;
  readonly #turns = new InTurn();
  /** Whether this process, as a learner, has finished synchronizing with enough voters. */
  #hasLearnt = false;
  #timer: Timer | undefined;
  #stopped = false;

  constructor(parts: MembersParts) {
    this.#parts = parts;
    const { memory, isWhole, tools } = parts;
    this.#isTrusted = isWhole && memory.members !== undefined;
    this.#known = new KnownSeats(parts, memory.seats);
    this.#witnesses = new Witnesses(parts);
    this.#log = memory.log ?? tools.random.hex64();
  }

  /** Starts the state machine. Calls `begin` once the node may open its peer links. */
  start(begin: () => void): void {
    const { tools, memory } = this.#parts;
    this.#witnesses.begin();
    // Persist a new WAL ID before any peer sees it, so that it survives a crash.
    if (memory.log === undefined) tools.replica.note(logNote(this.#log));
    tools.replica.whenWritten(() => {
      if (this.#stopped) return;
      begin();
      this.#look();
    });
  }

  stop(): void {
    this.#stopped = true;
    this.#timer?.cancel();
  }

  get seats(): Seats {
    return this.#known.now;
  }

  get standing(): Standing {
    const compared = this.#learnt.size + (this.#isBusy ? this.#parts.learner.progress : 0);
    const peers = this.#parts.ring.nodes.length - 1;
    return standingOf(this.#phase, { silent: this.#witnesses.silent, doubt: this.#doubt, compared, peers });
  }

  get learnt(): number {
    return this.#parts.learner.learnt;
  }

  get votes(): boolean {
    return this.#phase === 'voting';
  }

  /** This node's WAL ID, and its WAL position at startup. */
  get log(): LogMark {
    return { log: this.#log, position: this.#parts.position };
  }

  /** Restarts the status exchange with a peer that has just connected. */
  linkUp(peer: string): void {
    this.linkDown(peer);
    this.#look();
  }

  /** Discards the report of a disconnected peer, because it may become outdated. */
  linkDown(peer: string): void {
    this.#witnesses.lost(peer);
  }

  /** Repeats the status exchange with a peer whose membership configuration may have changed. */
  askAgain(peer: string): void {
    if (this.#witnesses.forgot(peer)) this.#look();
  }

  /** Handles a peer's voting status and membership configuration. Replies after adopting the configuration. */
  hear(from: string, { seats, votes }: Asked<'seats'>, done: Answer): void {
    this.adopt(seats, () => {
      const { links } = this.#parts.tools;
      // A process never stops voting, so `votes: false` from a known voter is an outdated message.
      if (votes) links.votes(from, this.#known.mayVote(from));
      done({ kind: 'seats', seats: this.seats, votes: this.votes, doubt: links.doubt(from) ?? '' });
    });
  }

  /** Handles a peer's request to become a learner or, once it has caught up, a voter. */
  exchange({ seat, hasLearnt }: Asked<'exchange'>, done: Answer): void {
    if (!this.votes) return done({ kind: 'declined', reason: `this node does not vote: ${this.standing.reason}` });
    const step = (seats: Seats): Seats | undefined => (hasLearnt ? withVoter(seats, seat) : withLearner(seats, seat));
    this.#parts.register.change(this.seats, step, (seats) => {
      if (seats === undefined)
        return done({ kind: 'declined', reason: 'the membership configuration cannot be changed at the moment' });
      this.adopt(seats, () => done({ kind: 'seats', seats: this.seats, votes: this.votes, doubt: '' }));
    });
  }

  get seat(): Seat {
    return { node: this.#parts.tools.self.node, log: this.#log };
  }

  get #isSeated(): boolean {
    return isSeated(this.seats, this.seat);
  }

  /**
   * Leaves once a majority of the remaining nodes has the new configuration. Until then, quorums may need this node.
   */
  #leave(): void {
    const { ring, onRemoved } = this.#parts;
    if (ring.nodes.filter((node) => this.#witnesses.knows(node)).length >= majority(ring.nodes.length)) onRemoved();
  }

  /** Advances the state machine, and polls until this node votes and all connected peers know its status. */
  #look(): void {
    if (this.#stopped) return;
    const { untold } = this.#witnesses;
    const isSettled = this.votes && !this.#known.isMistakenFor(this.seat);
    for (const peer of untold) this.#tell(peer);
    if (!isSettled && !this.#isBusy) this.#goOn();
    this.#timer?.cancel();
    if (!isSettled || untold.length > 0) this.#timer = this.#parts.tools.clock.setTimer(LOOK_MS, () => this.#look());
  }

  #tell(peer: string): void {
    const [{ tools }, { seats, votes }] = [this.#parts, this];
    askPeer(tools, peer, { kind: 'seats', seats, votes }, 'seats', (reply) => {
      if (reply === undefined || this.#stopped) return;
      this.adopt(reply.seats, () => {
        // Ignore a reply from an older epoch. The next poll queries the peer again.
        if (reply.seats.epoch !== this.seats.epoch) return;
        this.#witnesses.spoke(peer, reply, seats === this.seats && votes === this.votes);
        if (reply.votes) tools.links.votes(peer, this.#known.mayVote(peer));
        if (this.#known.isRemoved) return this.#leave();
        if (!this.votes && !this.#isBusy) this.#goOn();
        else if (this.votes && reply.doubt !== '') this.#parts.onDoubt(reply.doubt);
      });
    });
  }

  #goOn(): void {
    switch (this.#phase) {
      case 'asking':
        return this.#judge();
      case 'catching up':
        return this.#learn(false);
      case 'in doubt':
        // If an operator has accepted the loss, the node votes with the data it has (docs/protocol.md rule 18i).
        return this.#isSeated ? this.#vote() : this.#askForExchange(false);
      case 'learning':
        if (isLearning(this.seats, this.seat)) return this.#learn(true);
        // The disk may be an old copy, taken while the node was a learner. Unless this process did the catch-up, check
        // the WAL with the peers again.
        if (this.#isSeated) return this.#hasLearnt ? this.#vote() : this.#enter('asking');
        // A delayed request from an earlier process of this node registered a different WAL as the learner.
        return this.#enter('in doubt', this.#doubt);
      case 'voting':
        return this.#askForExchange(true);
    }
  }

  /** Decides from the peers' reports whether this node's WAL can be trusted (docs/protocol.md rules 2c to 2e). */
  #judge(): void {
    const { tools, memory, ring } = this.#parts;
    const { silent, voters, isWaiting, spoken } = this.#witnesses;
    const doubt = (this.#isSeated ? undefined : memory.doubt) ?? this.#witnesses.doubt;
    if (isLearning(this.seats, this.seat))
      return this.#enter('learning', memory.doubt ?? 'it restarted before recovery had finished');
    if (doubt !== undefined) return this.#takeNewLog(doubt);
    if ((this.seats.logs[tools.self.node] ?? this.#log) !== this.#log)
      return this.#takeNewLog('the cluster has a different write-ahead log registered for it');
    if (!this.#known.hasKeys && spoken.length > 0) return this.#enter('catching up');
    if (isWaiting) return;
    if (silent.length > 0) {
      if (ring.hasMajorities(this.seat.node, voters))
        return this.#takeNewLog(`${silent.join(', ')} did not respond to verify its write-ahead log`);
      if (!this.#isTrusted) return;
      tools.log.warn({ silent }, 'Some peers did not respond to verify the write-ahead log; trusting the local disk');
    }
    this.#enter('catching up');
  }

  /** Synchronizes with the next peer that has reported. A learner (`isExchange`) uses only voters. */
  #learn(isExchange: boolean): void {
    const { tools, learner, ring } = this.#parts;
    const { silent, voters, isWaiting, spoken } = this.#witnesses;
    const isMissed = silent.some((peer) => !this.#learnt.has(peer));
    if (!isExchange && isMissed && this.#known.hasKeys && (isWaiting || !this.#isTrusted)) return;
    const speaking = (isExchange ? voters : spoken).filter((peer) => tools.links.isUp(peer));
    if (isExchange && ring.hasMajorities(this.seat.node, [...this.#learnt])) return this.#askForExchange(true);
    const next = this.#turns.next(speaking.filter((peer) => !this.#learnt.has(peer)));
    if (next === undefined) return isExchange ? undefined : this.#vote();
    this.#isBusy = true;
    const phase = this.#phase;
    const isMeant = (arc: Arc): boolean => hasSeat(arc, next) && this.#known.isCountedOn(arc);
    learner.learn({ peer: next, isMeant, until: isExchange ? 'settled' : 'latest' }, (whole) => {
      this.#isBusy = false;
      if (this.#stopped || this.#phase !== phase || !whole) return;
      this.#learnt.add(next);
      this.#goOn();
    });
  }

  #vote(): void {
    const { tools, ring, onVote, onSeats } = this.#parts;
    this.#isBusy = true;
    tools.replica.note(membersNote({ nodes: ring.nodes, replicas: ring.replicas }));
    tools.replica.note(doubtNote(undefined));
    this.#known.write();
    tools.replica.whenWritten(() => {
      this.#isBusy = false;
      if (this.#stopped) return;
      this.#enter('voting');
      onVote();
      onSeats();
      this.#look();
    });
  }

  /** Switches to a new WAL ID, which invalidates promises made under the old one (docs/protocol.md rule 2c). */
  #takeNewLog(doubt: string): void {
    const { tools } = this.#parts;
    this.#log = tools.random.hex64();
    this.#isBusy = true;
    tools.log.warn({ doubt }, 'This node may have lost data; it will recover from its peers before it votes');
    tools.replica.note(logNote(this.#log));
    tools.replica.note(doubtNote(doubt));
    tools.replica.whenWritten(() => {
      this.#isBusy = false;
      this.#enter('in doubt', doubt);
      this.#look();
    });
  }

  #askForExchange(hasLearnt: boolean): void {
    const { tools } = this.#parts;
    const voter = this.#turns.next(this.#witnesses.voters.filter((peer) => tools.links.isUp(peer)));
    if (voter === undefined) return;
    this.#isBusy = true;
    this.#hasLearnt = hasLearnt;
    askPeer(tools, voter, { kind: 'exchange', seat: this.seat, hasLearnt }, 'seats', (reply) => {
      this.#isBusy = false;
      if (reply === undefined || this.#stopped) return;
      this.adopt(reply.seats, () => {
        if (this.#phase === 'in doubt' && isLearning(this.seats, this.seat)) this.#enter('learning', this.#doubt);
        else if (this.#phase === 'learning' && this.#isSeated && !this.#isBusy) this.#vote();
      });
    });
  }

  #enter(phase: MemberPhase, doubt = ''): void {
    this.#phase = phase;
    this.#doubt = doubt;
    this.#learnt.clear();
    this.#witnesses.standsAnew();
    this.#parts.tools.log.info({ phase, epoch: this.seats.epoch }, `This node is ${phase}`);
  }

  /** Whether the WAL must still be checked against the peers' reports. Nothing may be appended until then. */
  #hasToAsk(seats: Seats): boolean {
    if (this.#phase === 'asking') return true;
    // An earlier process finished catching up and may have voted, so this disk is an outdated copy.
    return this.#phase === 'learning' && !this.#hasLearnt && isSeated(seats, this.seat);
  }

  /** Adopts a membership configuration. Calls `done` once that or a newer one is in effect. */
  adopt(seats: Seats, done: () => void = () => undefined): void {
    this.#known.adopt(seats, !this.#hasToAsk(seats), (isNew) => {
      if (isNew) {
        this.#witnesses.begin();
        this.#look();
        this.#parts.onSeats();
        if (this.votes && this.#known.isLost) this.#parts.onDoubt('an operator declared its data lost');
      }
      done();
    });
  }
}
