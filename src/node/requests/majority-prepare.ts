/**
 * Sends a prepare to a majority only, and to the remaining replicas as soon as one of that majority refuses or is late.
 */
import { PREPARE_FAN_OUT_AFTER_MS } from '../../core/defaults.js';
import type { PrepareMessage } from '../../core/register/peer-message.js';
import type { Epochs } from '../../ports/peers.js';
import type { PeerAnswer, ReplySink } from '../peers/pending-replies.js';
import type { BatchContext, CoordinatorContext } from './coordinator-context.js';
import { sendToReplicas } from './key-replicas.js';

const STALE_EPOCH = Object.freeze({ kind: 'refused', code: 'STALE_EPOCH' } as const);

export class MajorityPrepare implements ReplySink {
  readonly #epochs: Epochs;
  readonly #askAllReplicasAtMs: number;
  /** Bitmask, in the order of `quorum`, of the replicas that have replied. */
  #repliedMask = 0;
  #hasAskedAllReplicas = false;
  #isOver = false;

  constructor(
    private readonly context: BatchContext & Pick<CoordinatorContext, 'prepareQuorums'>,
    private readonly replicas: readonly string[],
    private readonly quorum: readonly string[],
    private readonly message: PrepareMessage,
    private readonly sink: ReplySink,
    private readonly token: number,
  ) {
    this.#epochs = context.links.epochs;
    this.#askAllReplicasAtMs = context.clock.monotonicMs() + PREPARE_FAN_OUT_AFTER_MS;
  }

  start(): void {
    sendToReplicas(this.context, this.replicas, this.message, this, this.token, this.quorum);
  }

  /** Ends the round: nothing more is sent. */
  end(): void {
    this.#isOver = true;
  }

  onReply(token: number, from: string, reply: PeerAnswer): void {
    const index = this.quorum.indexOf(from);
    if (index >= 0) this.#repliedMask |= 1 << index;
    // The remaining replicas are asked later, and replies from two epochs never count together (rule 18a).
    const isStale = index < 0 && !this.#isSameEpoch;
    this.sink.onReply(token, from, isStale ? STALE_EPOCH : reply);
    if (reply.kind !== 'promised') this.#askRemainingReplicas();
  }

  tick(nowMs: number): void {
    if (nowMs < this.#askAllReplicasAtMs || this.#hasAskedAllReplicas || this.#isOver) return;
    for (const [index, id] of this.quorum.entries())
      if ((this.#repliedMask & (1 << index)) === 0) this.context.prepareQuorums.wasLate(id);
    this.#askRemainingReplicas();
  }

  get #isSameEpoch(): boolean {
    const { policy, config } = this.context.links.epochs;
    return policy === this.#epochs.policy && config === this.#epochs.config;
  }

  #askRemainingReplicas(): void {
    if (this.#hasAskedAllReplicas || this.#isOver) return;
    this.#hasAskedAllReplicas = true;
    const rest = this.replicas.filter((id) => !this.quorum.includes(id));
    sendToReplicas(this.context, this.replicas, this.message, this, this.token, rest);
  }
}
