/** Tracks the outstanding replies to one sent frame and routes each reply to its handler. */
import type { ReplyOrUnreachable } from '../../core/register/peer-message.js';
import type { RepairReply } from '../../core/repair/repair-message.js';
import type { Reply } from '../../core/requests/request.js';
import type { ReplyFrame } from '../../ports/peers.js';

/** A peer's reply to one message. */
export type PeerAnswer = ReplyOrUnreachable | ForwardedAnswer | RepairAnswer;

/** The reply to a forwarded client request. */
interface ForwardedAnswer {
  readonly kind: 'forwarded';
  readonly reply: Reply;
}

/** The reply to a background (repair or membership) request. */
interface RepairAnswer {
  readonly kind: 'repaired';
  readonly reply: RepairReply;
}

/** Receives replies about one key. `token` is the value that the sender passed with the request. */
export interface ReplySink {
  onReply(token: number, from: string, reply: PeerAnswer): void;
  /** Returns true to keep the request from expiring. Only background requests may outlive an operation. */
  isWaiting?(): boolean;
}

export type AnswerFrame = Exclude<ReplyFrame, { readonly kind: 'heartbeat' }>;

export const UNREACHABLE = Object.freeze({ kind: 'unreachable' } as const);

export class PendingReplies {
  isVote = false;
  readonly #sinks: ReplySink[] = [];
  readonly #tokens: number[] = [];
  /** For each peer with outstanding replies: how many are left, and a flag per answered message (allocated lazily). */
  readonly #outstanding = new Map<string, { left: number; answered: Uint8Array | undefined }>();

  constructor(
    readonly targets: readonly string[],
    /** Monotonic send time, used to expire unanswered frames. */
    public sentMs: number,
  ) {}

  add(sink: ReplySink, token: number): void {
    this.#sinks.push(sink);
    this.#tokens.push(token);
  }

  /** Marks the frame as sent. `isVote` is true if its replies count towards a quorum. */
  sent(nowMs: number, isVote = true): void {
    this.sentMs = nowMs;
    this.isVote = isVote;
    for (const target of this.targets) this.#outstanding.set(target, { left: this.#sinks.length, answered: undefined });
  }

  get isDone(): boolean {
    return this.#outstanding.size === 0;
  }

  get mayExpire(): boolean {
    return !this.#sinks.some((sink) => sink.isWaiting?.() === true);
  }

  awaits(peer: string): boolean {
    return this.#outstanding.has(peer);
  }

  /** Delivers the same reply for every message that the peer has not answered yet. */
  answerAll(peer: string, reply: PeerAnswer): void {
    const outstanding = this.#outstanding.get(peer);
    if (outstanding === undefined) return;
    this.#outstanding.delete(peer);
    for (let i = 0; i < this.#sinks.length; i += 1) {
      if (outstanding.answered?.[i] !== 1) this.#sinks[i]!.onReply(this.#tokens[i]!, peer, reply);
    }
  }

  /** Fails all outstanding messages with `reply`. Later replies are ignored. */
  refuse(reply: PeerAnswer): void {
    for (const peer of [...this.#outstanding.keys()]) this.answerAll(peer, reply);
  }

  /** Fails this peer's outstanding messages as unreachable. */
  lost(peer: string): void {
    this.answerAll(peer, UNREACHABLE);
  }

  answer(peer: string, index: number, reply: PeerAnswer): void {
    const outstanding = this.#outstanding.get(peer);
    if (outstanding === undefined || !(Number.isInteger(index) && index >= 0 && index < this.#sinks.length)) return;
    outstanding.answered ??= new Uint8Array(this.#sinks.length);
    if (outstanding.answered[index] === 1) return;
    outstanding.answered[index] = 1;
    outstanding.left -= 1;
    if (outstanding.left === 0) this.#outstanding.delete(peer);
    this.#sinks[index]!.onReply(this.#tokens[index]!, peer, reply);
  }

  /** Delivers the replies in one reply frame. */
  deliver(peer: string, frame: AnswerFrame): void {
    switch (frame.kind) {
      case 'uniform':
        if (frame.indexes === null) this.answerAll(peer, { kind: frame.reply });
        else for (const index of frame.indexes) this.answer(peer, index, { kind: frame.reply });
        break;
      case 'replies':
        this.#deliverAnswers(peer, frame.indexes, frame.replies);
        break;
      case 'forwarded':
      case 'repaired': {
        const answers = frame.replies.map((reply) => ({ kind: frame.kind, reply }) as PeerAnswer);
        this.#deliverAnswers(peer, frame.indexes, answers);
        break;
      }
      case 'agreed':
      // Batch acknowledgements are handled by `PendingFrameAcks`.
    }
  }

  #deliverAnswers(peer: string, indexes: readonly number[], answers: readonly PeerAnswer[]): void {
    for (const [at, index] of indexes.entries()) this.answer(peer, index, answers[at]!);
  }
}

/** Receives one acknowledgement per peer for an entire frame. */
export interface FrameSink {
  /** Called when a peer acknowledges every message except those at the indexes in `exceptions`. */
  onAgreed(from: string, exceptions: readonly number[]): void;
  /** Called when no acknowledgement can be expected from a peer. */
  onSilence(from: string): void;
}

/** Tracks which peers have yet to acknowledge a frame. */
export class PendingFrameAcks {
  readonly isVote = true;
  readonly mayExpire = true;
  readonly #outstanding: Set<string>;

  constructor(
    targets: readonly string[],
    private readonly sink: FrameSink,
    /** Monotonic send time, used to expire unanswered frames. */
    readonly sentMs: number,
  ) {
    this.#outstanding = new Set(targets);
  }

  get isDone(): boolean {
    return this.#outstanding.size === 0;
  }

  awaits(peer: string): boolean {
    return this.#outstanding.has(peer);
  }

  deliver(peer: string, frame: AnswerFrame): void {
    if (frame.kind === 'agreed' && this.#outstanding.delete(peer)) this.sink.onAgreed(peer, frame.exceptions);
  }

  /** Stops waiting for all peers. Later acknowledgements are ignored. */
  refuse(): void {
    for (const peer of this.#outstanding) this.lost(peer);
  }

  lost(peer: string): void {
    if (this.#outstanding.delete(peer)) this.sink.onSilence(peer);
  }
}
