/** Changes the marks of slots for a backup (docs/protocol.md rule T12). */
import { TOTAL_TIMEOUT_MS } from '../../core/defaults.js';
import { FulcrumError } from '../../core/errors.js';
import type { MembershipConfig } from '../../core/members/membership-config.js';
import type { ErrorReply } from '../../core/requests/request.js';
import { MEMBERSHIP_KEY } from '../../core/placement/ring.js';
import { textBytes } from '../../core/transaction/byte-cursor.js';
import {
  applyMarkChange,
  type MarkReport,
  type MarkRequest,
  type MarkResult,
} from '../../core/transaction/mark-change.js';
import { slotKey } from '../../core/transaction/slot.js';
import { isBlocked } from '../../core/transaction/transaction-replies.js';
import { forEachLimited } from '../../core/util/for-each-limited.js';
import type { TransactionDeps } from './attempts.js';
import type { SlotView } from './slots.js';

/**
 * The number of slots that are changed concurrently. It is high because each extra batch adds a round trip to the time
 * for which a backup pauses transactions.
 */
const CONCURRENCY = 512;
/** A reply ends once its keys exceed this size, which leaves space for one more slot in a gRPC message. */
const REPLY_BYTES_MAX = 1024 * 1024;

type Target = MarkRequest['slots'][number];

export class BackupMarkCall {
  readonly #deadlineMs: number;
  readonly #results: MarkResult[] = [];
  #bytes = 0;
  #failure: ErrorReply | undefined;

  /** @param done - gets an error only if no slot has a result */
  constructor(
    private readonly deps: TransactionDeps,
    private readonly request: MarkRequest,
    private readonly done: (report: MarkReport | Error) => void,
  ) {
    this.#deadlineMs = deps.context.clock.monotonicMs() + TOTAL_TIMEOUT_MS;
  }

  start(known: MembershipConfig): void {
    if (known.transactions === true) return this.#changeAll();
    // The membership configuration says whether transactions are enabled, and this node's copy may be outdated.
    this.deps.calls.get(MEMBERSHIP_KEY, this.#deadlineMs, (reply) => {
      if (reply.kind === 'error') return this.done(new FulcrumError(reply.error));
      const config = reply.value && (JSON.parse(new TextDecoder().decode(reply.value)) as MembershipConfig);
      if (config?.transactions === true) this.#changeAll();
      else this.done({ isEnabled: false, results: [] });
    });
  }

  #changeAll(): void {
    const { ring, self } = this.deps.context;
    const change = (target: Target, ended: () => void): void =>
      this.#change(target, ring.replicasOf(slotKey(target.slot)).includes(self.node), ended);
    forEachLimited(this.request.slots, CONCURRENCY, change, () => {
      if (this.#results.length === 0 && this.#failure !== undefined) this.done(new FulcrumError(this.#failure.error));
      else this.done({ isEnabled: true, results: this.#results });
    });
  }

  #change(target: Target, usesLocalCopy: boolean, ended: () => void): void {
    const { slots, calls, context } = this.deps;
    const { slot } = target;
    if (this.#bytes > REPLY_BYTES_MAX || calls.timeLeft(this.#deadlineMs) === 0) return ended();
    const repeat = (): void => this.#change(target, false, ended);
    const end = (result: MarkResult | ErrorReply): void => {
      this.#record(result);
      ended();
    };
    const replace = (view: SlotView | ErrorReply): void => {
      if (view.kind === 'error') return end(view);
      const mark = applyMarkChange(view.slot, this.request, target, context.links.now());
      if (mark === undefined) return usesLocalCopy ? repeat() : end({ slot, mark: null });
      slots.replace(view, { ...view.slot, mark }, slots.newDecision(slot), this.#deadlineMs, (reply) => {
        if (isBlocked(reply)) repeat();
        else end(reply.kind === 'error' ? reply : { slot, mark });
      });
    };
    if (usesLocalCopy) slots.local(slot, replace);
    else slots.read(slot, this.#deadlineMs, replace);
  }

  #record(result: MarkResult | ErrorReply): void {
    if ('error' in result) this.#failure = result;
    else if (this.#bytes <= REPLY_BYTES_MAX) {
      this.#results.push(result);
      for (const key of result.mark?.taken ?? []) this.#bytes += textBytes(key);
    }
  }
}
