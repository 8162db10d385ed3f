/** Runs commands that name several keys: as one transaction, or as concurrent, independent single-key operations. */
import { FulcrumError } from '../../../core/errors.js';
import type { Level } from '../../../core/level.js';
import { keyProblem } from '../../../core/limits/key-value-limits.js';
import type { Receipt } from '../../../core/receipt.js';
import { TRANSACTION_KEYS_MAX } from '../../../core/register/transaction.js';
import { toErrorReply } from '../error-replies.js';
import type { CommandArgs } from '../resp/command-args.js';
import { ErrorReply, LimitError, type RespReply } from '../resp/reply.js';
import type { KeyQueues } from '../store/key-queues.js';
import type { KeyValues, TransactionPlan, TransactionResult } from '../store/key-transaction.js';
import type { Edit } from '../store/read-modify-write.js';
import { keyPositions, modifyKey, type Command, type CommandCall } from './command.js';

/** Maximum total size of the values in one reply. */
export const REPLY_BYTES_MAX = 64 * 1024 * 1024;
/** Keys in the first batch. Later batches are sized from the mean value size seen so far. */
const FIRST_BATCH_KEYS = 64;
const BATCH_KEYS_MAX = 4_096;
const IN_FLIGHT_BYTES = 16 * 1024 * 1024;

interface WithReceipt {
  readonly receipt: Receipt;
}

/** The stored keys of a command, one per key argument, and the queues and level with which to access them. */
export interface KeyAccess {
  readonly keys: readonly string[];
  readonly turns: KeyQueues;
  readonly level: Level | undefined;
}

interface MultiKeyCommand
  extends
    Pick<Command, 'name' | 'arity' | 'summary' | 'isWrite' | 'isBlind'>,
    Required<Pick<Command, 'keys' | 'editKeys'>> {
  /** Omitted if the command has no meaning unless it is atomic. */
  readonly runKeyByKey?: (call: CommandCall, access: KeyAccess) => Promise<RespReply>;
}

export function multiKeyCommand(command: MultiKeyCommand): Command {
  return { ...command, edit: (words) => editOfOneKey(command, words), run: (call) => runMultiKey(command, call) };
}

function editOfOneKey(command: MultiKeyCommand, words: CommandArgs): Edit {
  const keys = keyPositions(command, words).map(() => '');
  return (held) => {
    const values: KeyValues = new Map([['', held]]);
    return { reply: command.editKeys(values, keys, words), next: values.get('') ?? null };
  };
}

function runMultiKey(command: MultiKeyCommand, call: CommandCall): Promise<RespReply> {
  const { words, session } = call;
  const { runKeyByKey } = command;
  const { turns, level, store } = session;
  const keys = keyPositions(command, words).map((at) => session.storedKey(words, at));
  const distinct = [...new Set(keys)];
  // At ONE and under the other policies, the user has chosen latency or availability over a single order of writes.
  const isAtomic = store.cluster.policy === 'PC/EC' && level !== 'ONE' && distinct.length <= TRANSACTION_KEYS_MAX;
  if (runKeyByKey !== undefined && (distinct.length === 1 || !isAtomic))
    return runKeyByKey(call, { keys, turns, level });
  if (distinct.length === 1) return modifyKey(call, editOfOneKey(command, words));
  const problem = distinct.map(keyProblem).find((one) => one !== undefined);
  if (problem !== undefined) throw new ErrorReply(`ERR ${problem}`);
  if (distinct.length > TRANSACTION_KEYS_MAX)
    throw new ErrorReply(
      `ERR ${command.name} is atomic, and takes at most ${TRANSACTION_KEYS_MAX} keys. Nothing was done.`,
    );
  const plan: TransactionPlan = {
    keys: distinct,
    readKeys: command.isBlind?.(words) === true ? [] : distinct,
    isWrite: command.isWrite === true,
    level,
    edit: (values) => command.editKeys(values, keys, words),
  };
  const instead =
    runKeyByKey &&
    (async (own: KeyQueues): Promise<TransactionResult> => ({
      reply: await runKeyByKey(call, { keys, turns: own, level }),
      receipt: call.receipt,
    }));
  return turns.transact(plan, session, instead).then(({ reply, receipt }) => {
    call.receipt = receipt;
    return reply;
  });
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
  return new LimitError(`ERR The values exceed ${REPLY_BYTES_MAX} bytes in total. Request fewer keys per command.`);
}
