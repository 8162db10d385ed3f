/** Tracks in-flight frames by ID until every target has replied or is unreachable. */
import { OPERATION_LIFETIME_MS } from '../../core/defaults.js';
import type { AnswerFrame, PendingReplies, PendingFrameAcks } from './pending-replies.js';

export type PendingFrame = PendingReplies | PendingFrameAcks;

/**
 * Wraps a Map value so that the reference can be cleared on deletion. Otherwise the hash tables that V8 discards when
 * it resizes the Map would keep the value in memory.
 */
interface PendingFrameRef {
  awaited: PendingFrame | undefined;
}

export class InFlightFrames {
  readonly #sent = new Map<number, PendingFrameRef>();
  #lastFrameId = 0;
  /** ID of the last frame sent before the current membership epoch. */
  #lastIdOfPreviousEpoch = 0;

  /** Registers a sent frame. `lost` lists the targets that are already unreachable. */
  add(id: number, awaited: PendingFrame, lost: readonly string[]): void {
    this.#lastFrameId = id;
    this.#sent.set(id, { awaited });
    for (const target of lost) awaited.lost(target);
    if (awaited.isDone) this.#drop(id);
  }

  /** Returns the frame, or undefined if it is not in flight. */
  get(id: number): Pick<PendingFrame, 'sentMs' | 'isVote'> | undefined {
    return this.#sent.get(id)?.awaited;
  }

  answered(peer: string, frame: AnswerFrame): void {
    const awaited = this.#sent.get(frame.to)?.awaited;
    awaited?.deliver(peer, frame);
    if (awaited?.isDone === true) this.#drop(frame.to);
  }

  /** Returns a test of whether the peer still owes a reply to any frame sent before this call. */
  outstanding(peer: string): () => boolean {
    const last = this.#lastFrameId;
    return () => {
      for (const [id, awaited] of this.#all()) if (id <= last && awaited.awaits(peer)) return true;
      return false;
    };
  }

  /** Fails all outstanding messages to this peer as unreachable. */
  lost(peer: string): void {
    for (const [id, awaited] of this.#all()) {
      awaited.lost(peer);
      if (awaited.isDone) this.#drop(id);
    }
  }

  /** Fails the outstanding vote requests of the previous membership epoch (docs/protocol.md rule 18a). */
  newEpoch(): void {
    this.#lastIdOfPreviousEpoch = this.#lastFrameId;
    for (const [id, awaited] of this.#all()) {
      if (!awaited.isVote) continue;
      this.#drop(id);
      awaited.refuse({ kind: 'refused', code: 'STALE_EPOCH' });
    }
  }

  /** Whether the frame was sent in the current membership epoch. */
  isOfEpoch(id: number): boolean {
    return id > this.#lastIdOfPreviousEpoch;
  }

  /**
   * Stops waiting for replies to frames sent more than `OPERATION_LIFETIME_MS` ago, the longest that an attempt may
   * take (docs/protocol.md rule 14). Frames with a background request that is still waiting are kept.
   */
  dropExpired(nowMs: number): void {
    for (const [id, awaited] of this.#all()) {
      if (nowMs - awaited.sentMs < OPERATION_LIFETIME_MS) break;
      if (awaited.mayExpire) this.#drop(id);
    }
  }

  *#all(): Generator<[id: number, awaited: PendingFrame]> {
    for (const [id, { awaited }] of this.#sent) yield [id, awaited!];
  }

  #drop(id: number): void {
    const slot = this.#sent.get(id);
    if (slot !== undefined) slot.awaited = undefined;
    this.#sent.delete(id);
  }
}
