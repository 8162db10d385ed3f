/** Batches the replies to a peer's request frame into as few frames as possible. */
import { LARGE_VALUE_BYTES } from '../../core/defaults.js';
import { rowsBytes } from '../../core/scan/range-rows.js';
import type { Clock } from '../../ports/clock.js';
import type { ReplyFrame } from '../../ports/peers.js';
import type { PeerAnswer, ReplySink } from './pending-replies.js';

interface Answer {
  readonly index: number;
  readonly reply: PeerAnswer;
}

/**
 * Sends the collected replies at the end of each event loop iteration, or immediately when the last one is ready. If
 * all replies are `accepted`, or all are `same`, one small frame covers them.
 */
export class ReplyBatcher implements ReplySink {
  #acceptedIndexes: number[] = [];
  #sameBallotIndexes: number[] = [];
  #others: Answer[] = [];
  #pendingReplyCount: number;
  #isFlushScheduled = false;

  constructor(
    private readonly to: number,
    private readonly size: number,
    private readonly respond: (frame: ReplyFrame) => void,
    private readonly clock: Clock,
  ) {
    this.#pendingReplyCount = size;
  }

  onReply(index: number, _from: string, reply: PeerAnswer): void {
    if (reply.kind === 'accepted') this.#acceptedIndexes.push(index);
    else if (reply.kind === 'same') this.#sameBallotIndexes.push(index);
    else this.#others.push({ index, reply });
    this.#pendingReplyCount -= 1;
    if (this.#pendingReplyCount === 0) this.#flush();
    else if (!this.#isFlushScheduled) {
      this.#isFlushScheduled = true;
      this.clock.defer(() => {
        this.#isFlushScheduled = false;
        this.#flush();
      });
    }
  }

  #flush(): void {
    this.#sendUniformReply('accepted', this.#acceptedIndexes);
    this.#sendUniformReply('same', this.#sameBallotIndexes);
    const others = this.#others;
    this.#acceptedIndexes = [];
    this.#sameBallotIndexes = [];
    this.#others = [];
    for (const bulk of [false, true])
      this.#sendDistinct(
        bulk,
        others.filter(({ reply }) => isBulk(reply) === bulk),
      );
  }

  #sendUniformReply(reply: 'accepted' | 'same', indexes: readonly number[]): void {
    if (indexes.length === 0) return;
    const all = indexes.length === this.size;
    this.respond({ kind: 'uniform', to: this.to, bulk: false, indexes: all ? null : indexes, reply });
  }

  /**
   * Sends the replies that carry their own data in one frame. They all answer the same kind of request, so the first
   * reply determines the frame's kind.
   */
  #sendDistinct(bulk: boolean, answers: readonly Answer[]): void {
    const kind = answers[0]?.reply.kind;
    if (kind === undefined) return;
    this.respond({
      kind: kind === 'forwarded' || kind === 'repaired' ? kind : 'replies',
      to: this.to,
      bulk,
      indexes: answers.map(({ index }) => index),
      replies: answers.map(({ reply }) => ('reply' in reply ? reply.reply : reply)),
    } as ReplyFrame);
  }
}

function isBulk(answer: PeerAnswer): boolean {
  const reply = 'reply' in answer ? answer.reply : answer;
  if (reply.kind === 'records') return true;
  if (reply.kind === 'rows') return rowsBytes(reply.rows) > LARGE_VALUE_BYTES;
  const bytes = reply.kind === 'value' ? reply.value?.length : 'state' in reply ? reply.state?.valueLength : 0;
  return (bytes ?? 0) > LARGE_VALUE_BYTES;
}
