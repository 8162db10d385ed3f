/** MULTI, EXEC, DISCARD, WATCH and UNWATCH. A transaction is atomic if it accesses at most one key. */
import { ErrorReply, OK, type RespReply } from '../resp/reply.js';
import { combinedScope, SEVERAL_KEYS, Transaction } from '../transaction.js';
import { recordReceipt, type CommandCall, type Command } from './command.js';
import { execAtomically, execInOrder } from './exec.js';

export const TRANSACTION_COMMANDS: readonly Command[] = [
  { name: 'MULTI', arity: 1, duringMulti: 'atOnce', summary: 'Queues commands until EXEC.', run: multi },
  {
    name: 'EXEC',
    arity: 1,
    duringMulti: 'atOnce',
    isBarrier: true,
    summary: 'Runs the queued commands: atomically if they access one key, otherwise in order.',
    run: exec,
  },
  { name: 'DISCARD', arity: 1, duringMulti: 'atOnce', summary: 'Discards the queued commands.', run: discard },
  {
    name: 'WATCH',
    arity: -2,
    keys: [1, -1, 1],
    duringMulti: 'refused',
    isBarrier: true,
    summary: 'Makes the next EXEC conditional on one key being unchanged.',
    run: watch,
  },
  { name: 'UNWATCH', arity: 1, summary: 'Cancels WATCH.', run: unwatch },
];

const SINGLE_VALUE_ADVICE = 'Store data that must change together in one value.';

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

/** Records the key's version. A failure also aborts the next EXEC, which a pipelining client has already sent. */
async function watch(call: CommandCall): Promise<RespReply> {
  const { words, session, endpoint } = call;
  const before = session.watch;
  if (before === 'refused') throw new ErrorReply('ERR An earlier WATCH failed. Send UNWATCH and start again.');
  session.watch = 'refused';
  const key = before?.key ?? session.storedKey(words, 1);
  for (let at = 1; at < words.count; at += 1)
    if (session.storedKey(words, at) !== key)
      throw new ErrorReply(
        `ERR WATCH supports only one key. The next EXEC fails unless you send UNWATCH. ${SINGLE_VALUE_ADVICE}`,
      );
  if (before === undefined) {
    const sinceMs = endpoint.clock.monotonicMs();
    const { version } = recordReceipt(call, await session.turns.read(key, session.level === 'ALL' ? 'ALL' : 'QUORUM'));
    session.watch = { key, version, sinceMs };
  } else session.watch = before;
  return OK;
}

function unwatch({ session }: CommandCall): RespReply {
  session.watch = undefined;
  return OK;
}

function exec(call: CommandCall): Promise<RespReply> {
  const { session, endpoint } = call;
  const { transaction, watch: watched } = session;
  if (transaction === undefined) throw new ErrorReply('ERR EXEC without MULTI');
  session.transaction = session.watch = undefined;
  if (transaction.isAborted) throw execAbortError('of previous errors.');
  if (watched === 'refused') throw execAbortError('WATCH failed. Nothing was done; start again with WATCH on one key.');
  const scope = combinedScope(transaction.scope, watched?.key);
  if (scope === SEVERAL_KEYS) {
    if (watched !== undefined)
      throw execAbortError(
        `WATCH can only guard commands on the watched key. Nothing was done. ${SINGLE_VALUE_ADVICE}`,
      );
    if (endpoint.strictTransactions)
      throw execAbortError(
        'it accesses several keys, and this endpoint accepts only atomic transactions. Nothing was done. ' +
          'Use one key per transaction, or a pipeline without MULTI.',
      );
    endpoint.warnOfMultiKeyTransaction();
    return execInOrder(call, transaction);
  }
  // A single command is atomic by itself, and keeps its own consistency level and required permissions.
  const isSingle = watched === undefined && transaction.commands.filter((one) => one.scope !== undefined).length === 1;
  if (scope === undefined || isSingle) return execInOrder(call, transaction);
  return execAtomically(call, transaction, scope, watched);
}

function execAbortError(reason: string): ErrorReply {
  return new ErrorReply(`EXECABORT Transaction discarded because ${reason}`);
}
