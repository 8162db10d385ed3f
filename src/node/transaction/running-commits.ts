/**
 * Runs the copies of one commit in turn, and moves a commit to its slot's new coordinator. Copies that overlap
 * block and cancel each other, and each takes a turn at a contended key (docs/protocol.md rules T5 and 32e).
 */
import * as refusals from '../../core/requests/refusals.js';
import type { ErrorReply, MutateRequest } from '../../core/requests/request.js';
import { KeyQueue } from '../requests/key-queue.js';
import type { PendingRequest } from '../requests/pending-request.js';
import { isInconclusive, Takeover } from '../requests/takeover.js';
import type { TransactionContext } from './context.js';

type PendingCommit = PendingRequest<MutateRequest>;

/** Asked before each attempt. If it returns true, the commit must fail here, and is then forwarded. */
export type Moves = (wasDelayed: boolean) => boolean;

export class RunningCommits {
  /** By slot and operation ID. */
  readonly #copies = new KeyQueue();

  constructor(private readonly context: TransactionContext) {}

  /** Passes the commit to `start` once its earlier copies on this node have ended. */
  run(pending: PendingCommit, start: (copy: PendingCommit, moves: Moves) => void): void {
    const { clock, handover } = this.context;
    let hasMoved = false;
    const { time, incarnation } = pending.request.operation.id;
    const name = `${pending.key} ${time} ${incarnation}`;
    const expire = (): void => pending.answer(refusals.timeout('an earlier request for this commit did not end'));
    const expiry = this.#copies.isBusy(name) ? clock.setTimer(pending.deadlineMs - clock.monotonicMs(), expire) : null;
    const copy = pending.attempt(pending.request, (reply) => {
      // Deferred, so that many copies that fail at once cannot overflow the stack.
      if (this.#copies.hasWaiting(name)) clock.defer(() => this.#copies.leave(name));
      else this.#copies.leave(name);
      if (hasMoved && isInconclusive(reply)) this.#handOver(pending, reply);
      else pending.answer(reply);
    });
    copy.unreachable = pending.unreachable;
    this.#copies.join(name, {
      get hasEnded() {
        return pending.isAnswered;
      },
      absorb: () => false,
      enter: () => {
        expiry?.cancel();
        start(copy, (wasDelayed) => (hasMoved = handover.hasMoved(pending, wasDelayed)));
      },
    });
  }

  /** Forwards the commit. Its failure is definite only if both coordinators' are. */
  #handOver(pending: PendingCommit, failure: ErrorReply): void {
    const { context } = this;
    const takeover = new Takeover(context, pending, (last) => pending.answer(last));
    takeover.forwardFailure = failure;
    takeover.start((attempt) => context.handover.handOver(attempt));
    takeover.failIfDone();
  }
}
