/** Runs multi-key commands as concurrent, independent single-key operations. */
import { FulcrumError } from '../../../core/errors.js';
import type { Receipt } from '../../../core/receipt.js';
import { toErrorReply } from '../error-replies.js';
import { ErrorReply } from '../resp/reply.js';
import type { CommandCall } from './command.js';

/** Maximum total size of the values in one reply. */
export const REPLY_BYTES_MAX = 64 * 1024 * 1024;
/** Keys in the first batch. Later batches are sized from the mean value size seen so far. */
const FIRST_BATCH_KEYS = 64;
const BATCH_KEYS_MAX = 4_096;
const IN_FLIGHT_BYTES = 16 * 1024 * 1024;

interface WithReceipt {
  readonly receipt: Receipt;
}

/**
 * Runs `run` for every item in concurrent batches, and sets `call.receipt` from the result with the fewest durable
 * copies. If any item fails, throws an error that reports how many keys failed and how many were not tried.
 */
export async function runInBatches<T, R extends WithReceipt>(
  call: CommandCall,
  items: readonly T[],
  run: (item: T) => Promise<R>,
  sizeOf: (result: R) => number = () => 0,
): Promise<R[]> {
  const results: R[] = [];
  let bytes = 0;
  for (let from = 0; from < items.length;) {
    const mean = from === 0 ? IN_FLIGHT_BYTES / FIRST_BATCH_KEYS : bytes / from;
    const count = Math.min(BATCH_KEYS_MAX, Math.max(1, Math.floor(IN_FLIGHT_BYTES / (mean + 1))));
    const some = await Promise.allSettled(items.slice(from, from + count).map(run));
    const failed = some.filter((one) => one.status === 'rejected');
    if (failed.length > 0) throw partialFailure(failed[0]!.reason, failed.length, items.length, from + some.length);
    for (const one of some) if (one.status === 'fulfilled') results.push(one.value);
    bytes = results.reduce((sum, result) => sum + sizeOf(result), 0);
    if (bytes > REPLY_BYTES_MAX) throw replyTooLarge();
    from += some.length;
  }
  for (const { receipt } of results) call.receipt = weakerReceipt(receipt, call.receipt);
  return results;
}

/** Returns the receipt with fewer durable copies. It has `mayDiverge` if either receipt has. */
export function weakerReceipt(next: Receipt, previous: Receipt = next): Receipt {
  const [weaker, other] = next.durableCopies < previous.durableCopies ? [next, previous] : [previous, next];
  return other.mayDiverge === true ? { ...weaker, mayDiverge: true } : weaker;
}

function partialFailure(reason: unknown, failed: number, all: number, tried: number): ErrorReply {
  const { message } = toErrorReply(reason);
  if (all === 1 || !(reason instanceof FulcrumError)) return new ErrorReply(message);
  const [word = ''] = message.split(' ', 1);
  const untried = all > tried ? `, and ${all - tried} were not tried` : '';
  return new ErrorReply(
    `${word} ${failed} of ${all} keys failed${untried}; the others succeeded. ${message.slice(word.length + 1)}`,
  );
}

export function replyTooLarge(): ErrorReply {
  return new ErrorReply(`ERR The values exceed ${REPLY_BYTES_MAX} bytes in total. Request fewer keys per command.`);
}
