/**
 * Brings this node's records up to what a peer can tell, by comparing Merkle trees: only what differs is sent. Beside the
 * trees goes F, and the keys whose records say more than their states (PROTOCOL.md rules 2d and 18c, d, h).
 */
import { ANTI_ENTROPY_KEYS, ANTI_ENTROPY_MENDS, LINK_QUEUE_BYTES_MAX } from '../../core/defaults.js';
import { NO_BALLOT } from '../../core/register/ballot.js';
import { caughtUp, exchanged } from '../../core/register/learning.js';
import type { KeyBallot } from '../../core/repair/merkle-comparison.js';
import type { Arc, Ring } from '../../core/ring.js';
import { askPeer, askReplica } from '../repair/ask-once.js';
import { fewAtOnce } from '../repair/few-at-once.js';
import type { GivingWay } from '../repair/giving-way.js';
import type { KeyMender } from '../repair/key-mender.js';
import { TreeComparison, type Mend } from '../repair/tree-comparison.js';
import type { TreeKeeper } from '../repair/tree-keeper.js';
import { repairing, type Tools } from '../requests/tools.js';

interface LearnerParts {
  readonly tools: Tools;
  readonly ring: Ring;
  readonly trees: TreeKeeper;
  readonly mender: KeyMender;
  readonly givingWay: GivingWay;
  /** Epoch of the seats: who is asked has to go by the same ones. */
  readonly epoch: () => number;
}

/** As much as a message may ask for: nobody waits for a node that learns, but for it to be done. */
const PORTIONS = { nodesPerAsk: 1_024, leavesPerList: 64, keysPerList: 2_048, leavesPerListMax: 1_024 };

/** What a node learns, from whom and by which rule. */
export interface Lesson {
  readonly peer: string;
  /** Which keys. */
  readonly isMeant: (arc: Arc) => boolean;
  /**
   * `latest`: what the peer has, by a node that remembers its promises. `copied`: the same, again and again until little is
   * written meanwhile. `settled`: what the voters have settled takes the place of what is here. `agreed`: nothing is taken;
   * the voters, this node among them, are brought to agree. `given`: what only this node has is handed to the peer, and what
   * had to give way there is listed in its conflict ledger.
   */
  readonly until: 'latest' | 'copied' | 'settled' | 'agreed' | 'given';
}

/** What is left by then is soon settled. */
const COPIED_AGAIN_FROM = 1_000;

/** Beyond so many, a key may be settled once for each peer. */
const SETTLED_KEPT_MAX = 500_000;

export class Learner {
  /** Records taken from others since the start. */
  learnt = 0;
  #bytes = 0;
  readonly #parts: LearnerParts;
  #comparison: TreeComparison | undefined;
  /** What is compared now was compared before. */
  #isAgain = false;
  /** In which epoch the keys of each group were copied: one peer is enough for that. */
  readonly #copied = new Map<string, number>();
  /**
   * Keys of which this node has what a majority had settled in this epoch, which is all that rule 18d asks for. Where they
   * differ at the next peer, they were written since: to fetch them again would be to run after the callers.
   */
  #settled = { epoch: 0, keys: new Set<string>() };

  constructor(parts: LearnerParts) {
    this.#parts = parts;
  }

  /** What they bring fits into half of what a link may have queued. */
  get #atOnce(): number {
    const fitting = (LINK_QUEUE_BYTES_MAX * this.learnt) / (2 * Math.max(this.#bytes, 1));
    return Math.min(ANTI_ENTROPY_KEYS, Math.max(ANTI_ENTROPY_MENDS, Math.floor(fitting)));
  }

  /** Share of the lesson under way that is done, 0 to 1; what has changed meanwhile is not counted. */
  get progress(): number {
    return this.#isAgain ? 1 : (this.#comparison?.progress ?? 0);
  }

  /** What was settled under earlier seats counts no more. */
  forgetEarlier(): void {
    const epoch = this.#parts.epoch();
    if (epoch !== this.#settled.epoch) this.#settled = { epoch, keys: new Set() };
  }

  /** `done` is told whether nothing was left out. */
  learn(lesson: Lesson, done: (whole: boolean) => void): void {
    this.#isAgain = false;
    if (!this.#parts.trees.forest.isComplete) return done(false);
    if (lesson.until === 'given') return this.#compare(lesson, done);
    if (lesson.until === 'copied') return this.#copy(lesson, Infinity, done);
    if (lesson.until !== 'settled') return this.#learnOnce(lesson, done);
    // Rule 18h: others wait for what is settled, not for copies.
    this.#copy(lesson, 0, (isWhole) => {
      if (isWhole) this.#learnOnce(lesson, done);
      else done(false);
    });
  }

  /** `before`: records that the last time took; 0: once is enough. */
  #copy(lesson: Lesson, before: number, done: (whole: boolean) => void): void {
    const began = this.learnt;
    const epoch = this.#parts.epoch();
    // Keys that move are copied in one epoch and settled in the next.
    const isMeant = (arc: Arc): boolean =>
      lesson.isMeant(arc) && (this.#copied.get(arc.group) ?? -Infinity) < epoch - 1;
    const arcs = this.#parts.ring.arcs.filter(isMeant);
    this.#compare({ ...lesson, isMeant, until: 'latest' }, (isWhole) => {
      const taken = this.learnt - began;
      this.#isAgain = arcs.length > 0;
      if (isWhole && taken >= COPIED_AGAIN_FROM && taken < before / 2) return this.#copy(lesson, taken, done);
      if (isWhole) for (const { group } of arcs) this.#copied.set(group, epoch);
      done(isWhole);
    });
  }

  #learnOnce(lesson: Lesson, done: (whole: boolean) => void): void {
    const own = lesson.until === 'latest' ? [] : this.#ownAhead(lesson);
    this.#takeAll(lesson, own, (isWhole) => {
      if (isWhole) this.#learnAhead(lesson, '', done);
      else done(false);
    });
  }

  #ownAhead(lesson: Lesson): string[] {
    const { trees } = this.#parts;
    const keys: string[] = [];
    for (let after = '', more = true; more; after = keys.at(-1) ?? '') {
      const page = trees.ahead(after);
      keys.push(...page.keys);
      more = page.more;
    }
    return this.#meant(lesson, keys);
  }

  #learnAhead(lesson: Lesson, after: string, done: (whole: boolean) => void): void {
    const { tools } = this.#parts;
    // What the peer settles counts for this epoch once it has said that it goes by it.
    this.forgetEarlier();
    const settled = lesson.until === 'settled' ? this.#settled.keys : undefined;
    askPeer(tools, lesson.peer, { kind: 'ahead', after, epoch: this.#parts.epoch() }, 'ahead', (reply) => {
      if (reply === undefined) return done(false);
      tools.replica.raiseFloor(reply.floor);
      this.#takeAll(lesson, this.#meant(lesson, reply.keys), (isWhole) => {
        if (!isWhole) done(false);
        else if (reply.more) this.#learnAhead(lesson, reply.keys.at(-1)!, done);
        else this.#compare(lesson, done, settled);
      });
    });
  }

  #meant({ isMeant }: Lesson, keys: readonly string[]): string[] {
    return keys.filter((key) => isMeant(this.#parts.ring.arcOf(key)));
  }

  /** `settled`: keys that are left out, which those join that are taken. */
  #compare(lesson: Lesson, done: (whole: boolean) => void, settled?: Set<string>): void {
    const { tools, trees } = this.#parts;
    const mendOf =
      ({ key }: KeyBallot): Mend =>
      (mended) => {
        if (settled?.has(key) === true) return mended(true);
        this.#take(lesson, key, (isTaken) => {
          if (isTaken && settled !== undefined && settled.size < SETTLED_KEPT_MAX) settled.add(key);
          mended(isTaken);
        });
      };
    this.#comparison = new TreeComparison({
      tools,
      trees,
      peer: lesson.peer,
      isMeant: lesson.isMeant,
      youngFrom: Infinity,
      portions: PORTIONS,
      atOnce: () => this.#atOnce,
      mendsOf: ({ push, pull }) => [...(lesson.until === 'latest' ? [] : push), ...pull].map(mendOf),
      onEnd: done,
    });
    this.#comparison.begin();
  }

  #takeAll(lesson: Lesson, keys: readonly string[], done: (whole: boolean) => void): void {
    let isWhole = true;
    const take = (key: string, next: () => void): void =>
      this.#take(lesson, key, (isTaken) => {
        isWhole &&= isTaken;
        next();
      });
    fewAtOnce(keys, this.#atOnce, take, () => done(isWhole));
  }

  #give(peer: string, key: string, done: (isGiven: boolean) => void): void {
    const { tools, mender } = this.#parts;
    tools.replica.durable(key, ({ accepted, state }) => {
      if (state === null) return done(true);
      mender.hand(peer, key, { ballot: accepted, state }, (isThere) => {
        if (!isThere) return done(false);
        const late = { ...repairing(tools.clock, key, accepted, state), base: NO_BALLOT };
        askReplica(tools, peer, late, (reply) => done(reply !== undefined));
      });
    });
  }

  #take({ peer, until }: Lesson, key: string, done: (isTaken: boolean) => void): void {
    const { tools, mender, givingWay } = this.#parts;
    // These ask no peer that would rest for its callers, and this node has callers of its own.
    if (until === 'agreed') return givingWay.run(() => mender.settle(key, undefined, done));
    if (until === 'given') return givingWay.run(() => this.#give(peer, key, done));
    const settled = until === 'settled';
    askPeer(tools, peer, { kind: 'record', key, settled }, 'record', (reply) => {
      if (reply === undefined) return done(false);
      this.learnt += 1;
      this.#bytes += reply.state?.size ?? 0;
      const rule = settled ? exchanged : caughtUp;
      tools.replica.learn(
        key,
        (before, floor) => rule(before, reply, floor),
        () => done(true),
      );
    });
  }
}
