/** Frames that are on their way, by number, until every peer has answered or is known to be silent. */
import { OPERATION_LIFETIME_MS } from '../../core/defaults.js';
import type { AnswerFrame, AwaitedAnswers, AwaitedFrame } from './awaited-answers.js';

type Awaited = AwaitedAnswers | AwaitedFrame;

/** Emptied when it leaves: the tables that a long-lived map has outgrown keep what was in them from the garbage collector. */
interface Slot {
  awaited: Awaited | undefined;
}

export class SentFrames {
  readonly #sent = new Map<number, Slot>();
  #last = 0;
  /** The last frame that was sent under earlier seats. */
  #lastBefore = 0;

  /** `lost`: those of its targets that cannot be reached. */
  add(id: number, awaited: Awaited, lost: readonly string[]): void {
    this.#last = id;
    this.#sent.set(id, { awaited });
    for (const target of lost) awaited.lost(target);
    if (awaited.isDone) this.#drop(id);
  }

  answered(peer: string, frame: AnswerFrame): void {
    const awaited = this.#sent.get(frame.to)?.awaited;
    awaited?.deliver(peer, frame);
    if (awaited?.isDone === true) this.#drop(frame.to);
  }

  /** Nothing more will come from this peer. */
  lost(peer: string): void {
    for (const [id, awaited] of this.#all()) {
      awaited.lost(peer);
      if (awaited.isDone) this.#drop(id);
    }
  }

  /** Rule 18a: what was asked in the epoch before counts no more. */
  newEpoch(): void {
    this.#lastBefore = this.#last;
    for (const [id, awaited] of this.#all()) {
      if (!awaited.isVote) continue;
      this.#drop(id);
      awaited.refuse({ kind: 'refused', code: 'STALE_EPOCH' });
    }
  }

  /** Whether this frame was sent under the present seats. */
  isOfEpoch(id: number): boolean {
    return id > this.#lastBefore;
  }

  /** Whoever asked has long given up (rule 14: no attempt outlives an operation's lifetime). */
  dropForgotten(nowMs: number): void {
    for (const [id, { sentMs }] of this.#all()) {
      if (nowMs - sentMs < OPERATION_LIFETIME_MS) break;
      this.#drop(id);
    }
  }

  *#all(): Generator<[id: number, awaited: Awaited]> {
    for (const [id, { awaited }] of this.#sent) yield [id, awaited!];
  }

  #drop(id: number): void {
    const slot = this.#sent.get(id);
    if (slot !== undefined) slot.awaited = undefined;
    this.#sent.delete(id);
  }
}
