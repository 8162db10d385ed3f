/** MULTI, EXEC, DISCARD, WATCH and UNWATCH. A transaction is atomic or refused. */
import { messageOf } from '../../../core/errors.js';
import { TRANSACTION_KEYS_MAX } from '../../../core/register/transaction.js';
import { ErrorReply, LimitError, NULL_ARRAY, OK, type RespReply } from '../resp/reply.js';
import { isBeyondTransactions } from '../store/key-transaction.js';
import { VersionChanged } from '../store/read-modify-write.js';
import { Transaction, type WatchedKey, type WatchedKeys } from '../transaction.js';
import { recordReceipt, type CommandCall, type Command } from './command.js';
import { execAtomically, execSingleAccess } from './exec.js';

export const TRANSACTION_COMMANDS: readonly Command[] = [
  { name: 'MULTI', arity: 1, duringMulti: 'atOnce', summary: 'Queues commands until EXEC.', run: multi },
  {
    name: 'EXEC',
    arity: 1,
    duringMulti: 'atOnce',
    isBarrier: true,
    summary: 'Runs the queued commands atomically.',
    run: exec,
  },
  { name: 'DISCARD', arity: 1, duringMulti: 'atOnce', summary: 'Discards the queued commands.', run: discard },
  {
    name: 'WATCH',
    arity: -2,
    keys: [1, -1, 1],
    duringMulti: 'refused',
    isBarrier: true,
    summary: 'Makes the next EXEC conditional on the keys being unchanged.',
    run: watch,
  },
  { name: 'UNWATCH', arity: 1, summary: 'Cancels WATCH.', run: unwatch },
];

/**
 * How long a WATCH of a key without a version is valid. It is shorter than the tombstone grace period, after which a
 * key that was created and deleted has no version again.
 */
const UNVERSIONED_WATCH_MS = 3_600_000;

function multi({ session }: CommandCall): RespReply {
  if (session.transaction !== undefined) throw new ErrorReply('ERR MULTI calls can not be nested');
  session.transaction = new Transaction(session.database);
  return OK;
}

function discard({ session }: CommandCall): RespReply {
  if (session.transaction === undefined) throw new ErrorReply('ERR DISCARD without MULTI');
  session.transaction = session.watch = undefined;
  return OK;
}

/** Records the keys' versions. A failure also aborts the next EXEC, which a pipelining client has already sent. */
async function watch(call: CommandCall): Promise<RespReply> {
  const { words, session, endpoint } = call;
  const before: WatchedKeys | 'refused' = session.watch ?? new Map();
  if (before === 'refused') throw new ErrorReply('ERR An earlier WATCH failed. Send UNWATCH and start again.');
  session.watch = 'refused';
  const named = Array.from({ length: words.count - 1 }, (_, index) => session.storedKey(words, index + 1));
  const added = [...new Set(named).difference(before)];
  if (before.size + added.length > TRANSACTION_KEYS_MAX)
    throw new ErrorReply(
      `ERR WATCH supports at most ${TRANSACTION_KEYS_MAX} keys. The next EXEC fails unless you send UNWATCH.`,
    );
  const sinceMs = endpoint.clock.monotonicMs();
  const read = async (key: string): Promise<[string, WatchedKey]> => {
    const level = session.level === 'ALL' ? 'ALL' : 'QUORUM';
    const { found, version } = recordReceipt(call, await session.turns.read(key, level));
    return [key, { found, version, sinceMs }];
  };
  session.watch = new Map([...before, ...(await Promise.all(added.map(read)))]);
  return OK;
}

function unwatch({ session }: CommandCall): RespReply {
  session.watch = undefined;
  return OK;
}

async function exec(call: CommandCall): Promise<RespReply> {
  const { session, endpoint } = call;
  const { transaction, watch: watched = new Map<string, WatchedKey>(), database, chosenLevel } = session;
  if (transaction === undefined) throw new ErrorReply('ERR EXEC without MULTI');
  session.transaction = session.watch = undefined;
  if (transaction.isAborted) throw execAbortError('of previous errors.');
  if (watched === 'refused') throw execAbortError('WATCH failed. Nothing was done; start again with WATCH.');
  const { commands } = transaction;
  if (commands.some(({ isKeyspaceWide }) => isKeyspaceWide))
    throw notAtomicError('SCAN, KEYS, DBSIZE, FLUSHDB and FLUSHALL cannot be part of it');
  const keys = [...new Set([...watched.keys(), ...commands.flatMap((command) => command.keys)])];
  if (keys.length > TRANSACTION_KEYS_MAX)
    throw notAtomicError(`it has ${keys.length} keys, and the limit is ${TRANSACTION_KEYS_MAX}`);
  if (watched.size === 0 && keys.length <= 1 && commands.filter((command) => command.keys.length > 0).length <= 1)
    return execSingleAccess(call, commands);
  const oldestValidMs = endpoint.clock.monotonicMs() - UNVERSIONED_WATCH_MS;
  if (watched.values().some(({ version, sinceMs }) => version === undefined && sinceMs < oldestValidMs))
    return NULL_ARRAY;
  try {
    return await execAtomically(call, commands, keys, watched);
  } catch (error) {
    // Undo any SELECT or FULCRUM LEVEL in the transaction.
    session.database = database;
    session.chosenLevel = chosenLevel;
    if (error instanceof VersionChanged) return NULL_ARRAY;
    throw error instanceof LimitError || isBeyondTransactions(error) ? notAtomicError(messageOf(error)) : error;
  }
}

function notAtomicError(cause: string): ErrorReply {
  return execAbortError(
    `it cannot run atomically (${cause}). Nothing was done. To send the commands without a transaction, ` +
      'use a plain pipeline without MULTI, such as pipeline(transaction=False) in redis-py.',
  );
}

function execAbortError(reason: string): ErrorReply {
  return new ErrorReply(`EXECABORT Transaction discarded because ${reason}`);
}
