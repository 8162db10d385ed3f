/**
 * When queued attempts leave for their nodes: at the end of the turn, unless many like them are under way.
 *
 * A frame costs both sides as much as dozens of calls in it. Callers who go on when they have their answer split every frame
 * of answers into one of requests for each node, so that frames shrink to a few calls however many are under way. So a few
 * calls wait for the answers to many, whose callers then join them: the rule of Nagle (RFC 896), clocked by answers. The
 * timer only bounds it. Calls that come by themselves, not upon an answer, have nobody to wait for and leave at once.
 */
import { FULL_FRAME_CALLS, LARGE_VALUE_BYTES, LINGER_FROM_CALLS } from '../../core/defaults.js';
import { perLevel } from '../../core/level.js';
import type { Clock, Timer } from '../../ports/clock.js';
import type { Attempt, Call } from '../call.js';

/** Calls wait until they are so many times as many as those that they wait for. */
const OUTNUMBER = 8;
/** A frame with this share of all that is under way waits for nobody: its node works on it while the client reads on. */
const FRAME_SHARE = 1 / 3;
/** No call spends more than this share of its time here. */
const TIME_SHARE = 0.1;
/** No timer is shorter. */
const TIMER_LEAST_MS = 1;

/** The attempts at one level: who has asked for less never waits for those who have asked for more. */
interface Lane {
  /** Queued, or sent and not answered. */
  open: number;
  queued: number;
  /** What the last answer took. */
  latencyMs: number;
}

export class Linger {
  readonly #lanes = perLevel((): Lane => ({ open: 0, queued: 0, latencyMs: 0 }));
  /** The lanes of what is queued. */
  #waiting: Lane[] = [];
  /** Each sends one frame. */
  #flushes: (() => void)[] = [];
  #queued = 0;
  #open = 0;
  /** Attempts that ended in this turn, less those that began in it. */
  #answered = 0;
  #isUrgent = false;
  #isLooking = false;
  #timer: Timer | undefined;

  /** `mostMs`: how long an attempt may wait; 0: until the end of the turn. */
  constructor(
    private readonly mostMs: number,
    private readonly clock: Clock,
  ) {}

  /** How many calls a frame should have before another node is given one; 0: too few are under way for it to matter. */
  get frameCalls(): number {
    const callers = this.#open + Math.max(0, this.#answered);
    return this.mostMs === 0 || callers < LINGER_FROM_CALLS / 2 ? 0 : Math.max(FULL_FRAME_CALLS, callers / 2);
  }

  /** Whether the next call takes the place of one that was answered in this turn. */
  get isUponAnswer(): boolean {
    return this.#answered > 0;
  }

  /** An attempt is about to be queued; `ended` follows. */
  began({ call, previous, request }: Attempt): void {
    const lane = this.#laneOf(call);
    if (lane.queued === 0) this.#waiting.push(lane);
    lane.open += 1;
    lane.queued += 1;
    this.#open += 1;
    this.#queued += 1;
    this.#answered -= 1;
    this.#isUrgent ||=
      this.#answered < 0 ||
      previous !== null ||
      call.payloadBytes > LARGE_VALUE_BYTES ||
      request.timeoutMs * TIME_SHARE < this.mostMs;
    this.#lookLater();
  }

  /** Nothing is expected of this attempt any more. */
  ended({ call, sentMs }: Attempt, nowMs: number): void {
    const lane = this.#laneOf(call);
    lane.open -= 1;
    this.#open -= 1;
    if (sentMs > 0) lane.latencyMs = nowMs - sentMs;
    this.#answered += 1;
    this.#lookLater();
  }

  /** Calls back once, when what is queued is to be sent. */
  whenDue(flush: () => void): void {
    this.#flushes.push(flush);
  }

  /**
   * An attempt has been queued. Once all who were answered have gone on, full frames leave at once: at the end of the turn
   * they would be written only after the next answers had been read, with their nodes idle meanwhile.
   */
  joined(): void {
    if (this.#answered !== 0 || this.#isUrgent || this.#open < LINGER_FROM_CALLS) return;
    if (this.#framesHave(this.#open * FRAME_SHARE)) this.#flush();
  }

  /** On average. */
  #framesHave(calls: number): boolean {
    return this.#queued >= this.#flushes.length * calls;
  }

  /** A listing asks one node. */
  #laneOf({ level }: Call): Lane {
    const lanes = this.#lanes;
    return level === 'QUORUM' ? lanes.QUORUM : level === 'ALL' ? lanes.ALL : lanes.ONE;
  }

  #lookLater(): void {
    if (this.#isLooking) return;
    this.#isLooking = true;
    this.clock.defer(this.#look);
  }

  readonly #look = (): void => {
    this.#isLooking = false;
    this.#answered = 0;
    if (this.#queued === 0) return;
    const waitMs = this.#waitMs();
    if (waitMs < TIMER_LEAST_MS) this.#flush();
    else this.#timer ??= this.clock.setTimer(waitMs, this.#flush);
  };

  #waitMs(): number {
    if (this.#isUrgent || this.#framesHave(Math.min(FULL_FRAME_CALLS * 2, this.#open * FRAME_SHARE))) return 0;
    let waitMs = this.mostMs;
    for (const { open, queued, latencyMs } of this.#waiting) {
      if (open < LINGER_FROM_CALLS || queued >= (open - queued) * OUTNUMBER) return 0;
      waitMs = Math.min(waitMs, latencyMs);
    }
    return waitMs;
  }

  readonly #flush = (): void => {
    const flushes = this.#flushes;
    this.#timer?.cancel();
    this.#timer = undefined;
    for (const lane of this.#waiting) lane.queued = 0;
    this.#waiting = [];
    this.#flushes = [];
    this.#queued = 0;
    this.#isUrgent = false;
    for (const flush of flushes) flush();
  };
}
