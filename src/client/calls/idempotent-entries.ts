/**
 * Writes each key of `putMany` at most once per `opId`, although several entries may have the same one (docs/protocol.md
 * rule 20).
 *
 * The cluster ties an idempotency key to the first data key that uses it. That entry uses the `opId` itself, like a
 * `put`, and every other entry uses an idempotency key that is derived from the `opId` and its data key. The cluster's
 * record decides which entry is which, so the choice does not depend on the contents or order of a batch.
 */
import { FulcrumError, refusalReason } from '../../core/errors.js';
import type { CursorSigner } from '../../ports/cursor-signer.js';
import type { Waiter } from '../call.js';
import type { MutateResult } from '../results.js';
import type { EntryWaiter } from './batch-deadline.js';
import { checkKey } from './settings.js';

/** Starts an entry's write. Throws a FulcrumError if the write is invalid. */
type Send = (idempotencyKey: string, waiter: Waiter<MutateResult>) => void;

/** What one batch knows about an `opId`. */
interface OpIdUse {
  /** The data key to which the `opId` is tied, once a reply has shown it. */
  key: string | undefined;
  /** The entries that wait for the first one, whose reply usually saves each of them a refused write. */
  waiting: (() => void)[] | undefined;
}

export class IdempotentEntries {
  readonly #uses = new Map<string, OpIdUse>();

  /** @param areTransactions - if true, every entry uses a derived key, because no record names a data key */
  constructor(
    private readonly seal: CursorSigner,
    private readonly areTransactions = false,
  ) {}

  /** Writes one entry. Throws INVALID_ARGUMENT if its key is invalid. */
  write(key: string, opId: string, waiter: EntryWaiter<MutateResult>, send: Send): void {
    checkKey(key);
    if (this.areTransactions) return trySend(send, entryIdempotencyKey(this.seal, opId, key), waiter);
    const earlier = this.#uses.get(opId);
    const use = earlier ?? { key: undefined, waiting: [] };
    this.#uses.set(opId, use);
    const sendDerived = (): void =>
      trySend(send, entryIdempotencyKey(this.seal, opId, key), { ...waiter, continuesBatch: true });
    const onReply = (isTied: boolean): void => {
      const { waiting = [] } = use;
      use.waiting = undefined;
      if (isTied) use.key = key;
      for (const resume of waiting) resume();
    };
    const start = (): void => {
      if (use.key !== undefined && use.key !== key) return sendDerived();
      trySend(send, opId, {
        ...waiter,
        resolve: (result, reply) => {
          waiter.progressed();
          onReply(true);
          waiter.resolve(result, reply);
        },
        reject: (error) => {
          const isTied = error.code === 'CONDITION_FAILED';
          const isTiedToOther = refusalReason(error) === 'op-of-other-key';
          if (isTied || isTiedToOther) waiter.progressed();
          onReply(isTied);
          if (isTiedToOther) sendDerived();
          else waiter.reject(error);
        },
      });
    };
    if (earlier?.waiting === undefined) start();
    else earlier.waiting.push(start);
  }
}

function trySend(send: Send, idempotencyKey: string, waiter: Waiter<MutateResult>): void {
  try {
    send(idempotencyKey, waiter);
  } catch (error) {
    if (!(error instanceof FulcrumError)) throw error;
    waiter.reject(error);
  }
}

/** A stored format: all SDK versions must derive the same key. The hash keeps it within the length limit. */
function entryIdempotencyKey(seal: CursorSigner, opId: string, key: string): string {
  return `entry/${seal.toText(seal.mac('fulcrum-entry', new TextEncoder().encode(JSON.stringify([opId, key]))))}`;
}
