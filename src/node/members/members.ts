/**
 * Whether this node votes (PROTOCOL.md rules 2 and 18). A process that starts asks every other node what it has heard of
 * this one's log, and catches up with them before it takes part. Where its log cannot prove what it had promised, or is a
 * new one, the others exchange this node for itself: it learns what they have settled, and votes again.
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
  /** Where this node's log ended when its process started. */
  readonly position: number;
  /** What is on its disk is all that it wrote there, as far as the disk can tell. */
  readonly isWhole: boolean;
  readonly learner: Learner;
  readonly register: SeatRegister;
  /** From now on this node takes part. */
  readonly onVote: () => void;
  /** This node goes by other seats from now on, or has begun to vote. */
  readonly onSeats: () => void;
  /** This node is no member any more, and enough of those that are know it. */
  readonly onRemoved: () => void;
  /** Somebody who was silent at the start knows that this node has forgotten something: it has to start anew. */
  readonly onDoubt: (doubt: string) => void;
}

type Asked<K> = Extract<RepairRequest, { readonly kind: K }>;
type Answer = (reply: RepairReply) => void;

/** How often others are asked again, and what is to be done next is looked at. */
const LOOK_MS = 100;

export class Members {
  readonly #parts: MembersParts;
  /** Rule 2e: where somebody is silent, this node may go by its own disk. */
  readonly #isTrusted: boolean;
  readonly #witnesses: Witnesses;
  /** Those from whom it has learnt in this phase. */
  readonly #learnt = new Set<string>();
  readonly #known: KnownSeats;
  #log: string;
  #phase: MemberPhase = 'asking';
  #doubt = '';
  #isBusy = false;
  readonly #turns = new InTurn();
  /** This process has learnt all, from enough of the others. */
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

  /** `begin` is called once this node may be talked to. */
  start(begin: () => void): void {
    const { tools, memory } = this.#parts;
    this.#witnesses.begin();
    // A new log has to keep its identity from the first word on.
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

  /** The log of this node, as its process found it. */
  get log(): LogMark {
    return { log: this.#log, position: this.#parts.position };
  }

  /** A link to this peer has come up. */
  linkUp(peer: string): void {
    this.linkDown(peer);
    this.#look();
  }

  /** It is gone: nothing that it said is known to hold still. */
  linkDown(peer: string): void {
    this.#witnesses.lost(peer);
  }

  /** This peer may go by other seats by now. */
  askAgain(peer: string): void {
    if (this.#witnesses.forgot(peer)) this.#look();
  }

  /** What a peer says of itself and of the seats; the answer comes once this node goes by them, durably. */
  hear(from: string, { seats, votes }: Asked<'seats'>, done: Answer): void {
    this.adopt(seats, () => {
      const { links } = this.#parts.tools;
      // A process that has begun to vote goes on: whoever says that it does not said so earlier.
      if (votes) links.votes(from, this.#known.mayVote(from));
      done({ kind: 'seats', seats: this.seats, votes: this.votes, doubt: links.doubt(from) ?? '' });
    });
  }

  /** A peer wants to learn, or has learnt. */
  exchange({ seat, hasLearnt }: Asked<'exchange'>, done: Answer): void {
    if (!this.votes) return done({ kind: 'declined', reason: `this node does not vote: ${this.standing.reason}` });
    const step = (seats: Seats): Seats | undefined => (hasLearnt ? withVoter(seats, seat) : withLearner(seats, seat));
    this.#parts.register.change(this.seats, step, (seats) => {
      if (seats === undefined) return done({ kind: 'declined', reason: 'the seats cannot be changed now' });
      this.adopt(seats, () => done({ kind: 'seats', seats: this.seats, votes: this.votes, doubt: '' }));
    });
  }

  get seat(): Seat {
    return { node: this.#parts.tools.self.node, log: this.#log };
  }

  get #isSeated(): boolean {
    return isSeated(this.seats, this.seat);
  }

  /** Before the others know who they are without it, their majorities may need this node. */
  #leave(): void {
    const { ring, onRemoved } = this.#parts;
    if (ring.nodes.filter((node) => this.#witnesses.knows(node)).length >= majority(ring.nodes.length)) onRemoved();
  }

  /** Goes on looking while something is left to be done or said. */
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
        // What it said under older seats it says again.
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
        // Rule 18i: an operator has said that what it has is all there is.
        return this.#isSeated ? this.#vote() : this.#askForExchange(false);
      case 'learning':
        if (isLearning(this.seats, this.seat)) return this.#learn(true);
        // Its disk may be a copy from when an earlier process was learning: what others know of the log counts again.
        if (this.#isSeated) return this.#hasLearnt ? this.#vote() : this.#enter('asking');
        // An earlier process of this node had asked for its own log, and was heard late.
        return this.#enter('in doubt', this.#doubt);
      case 'voting':
        return this.#askForExchange(true);
    }
  }

  /** Rule 2c to e. */
  #judge(): void {
    const { tools, memory, ring } = this.#parts;
    const { silent, voters, isWaiting, spoken } = this.#witnesses;
    const doubt = (this.#isSeated ? undefined : memory.doubt) ?? this.#witnesses.doubt;
    if (isLearning(this.seats, this.seat)) return this.#enter('learning', memory.doubt ?? 'it had not learnt all yet');
    if (doubt !== undefined) return this.#takeNewLog(doubt);
    if ((this.seats.logs[tools.self.node] ?? this.#log) !== this.#log)
      return this.#takeNewLog('another log has its seat');
    if (!this.#known.hasKeys && spoken.length > 0) return this.#enter('catching up');
    if (isWaiting) return;
    if (silent.length > 0) {
      if (ring.hasMajorities(this.seat.node, voters))
        return this.#takeNewLog(`${silent.join(', ')} cannot say what is known of it`);
      if (!this.#isTrusted) return;
      tools.log.warn({ silent }, 'Not every node can say what it knows of this one: its disk is trusted');
    }
    this.#enter('catching up');
  }

  /** From everybody who has spoken; in an exchange voters alone know. */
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

  /** Rule 2c: nothing that this node promised from the old log counts any more. */
  #takeNewLog(doubt: string): void {
    const { tools } = this.#parts;
    this.#log = tools.random.hex64();
    this.#isBusy = true;
    tools.log.warn({ doubt }, 'The memory of this node is in doubt: it learns from the others before it takes part');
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

  /** Before it knows what others have heard of its log, a node writes nothing into it. */
  #hasToAsk(seats: Seats): boolean {
    if (this.#phase === 'asking') return true;
    // An earlier process has learnt all and may have voted: this disk is a copy from before.
    return this.#phase === 'learning' && !this.#hasLearnt && isSeated(seats, this.seat);
  }

  /** `done` is told once this node goes by them, or by newer ones. */
  adopt(seats: Seats, done: () => void = () => undefined): void {
    this.#known.adopt(seats, !this.#hasToAsk(seats), (isNew) => {
      if (isNew) {
        this.#witnesses.begin();
        this.#look();
        this.#parts.onSeats();
        if (this.votes && this.#known.isLost) this.#parts.onDoubt('its memory was given up');
      }
      done();
    });
  }
}
