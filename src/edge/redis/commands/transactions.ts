/** MULTI, EXEC and DISCARD, which many clients wrap around pipelines. EXEC is not atomic. */
import { ErrorReply, OK, type RespReply } from '../resp/reply.js';
import { Transaction } from '../transaction.js';
import type { CommandCall, Command } from './command.js';
import { isWeaker, REPLY_BYTES_MAX } from './multi-key.js';

export const TRANSACTIONS: readonly Command[] = [
  { name: 'MULTI', arity: 1, amidMulti: 'atOnce', summary: 'Queues commands until EXEC.', run: multi },
  {
    name: 'EXEC',
    arity: 1,
    amidMulti: 'atOnce',
    isAlone: true,
    summary: 'Runs the queued commands, not atomically.',
    run: exec,
  },
  { name: 'DISCARD', arity: 1, amidMulti: 'atOnce', summary: 'Discards the queued commands.', run: discard },
];

const NOT_DONE = new ErrorReply(
  `ERR This command was not executed: the preceding replies exceed ${REPLY_BYTES_MAX} bytes.`,
);

function multi({ session }: CommandCall): RespReply {
  if (session.transaction !== undefined) throw new ErrorReply('ERR MULTI calls can not be nested');
  session.transaction = new Transaction();
  return OK;
}

function discard({ session }: CommandCall): RespReply {
  if (session.transaction === undefined) throw new ErrorReply('ERR DISCARD without MULTI');
  session.transaction = undefined;
  return OK;
}

/**
 * Implements EXEC: runs the commands queued since MULTI, and sets `call.receipt` from the one with the fewest durable
 * copies.
 */
async function exec(call: CommandCall): Promise<RespReply> {
  const { session } = call;
  const { transaction } = session;
  if (transaction === undefined) throw new ErrorReply('ERR EXEC without MULTI');
  session.transaction = undefined;
  if (transaction.isSpoilt) throw new ErrorReply('EXECABORT Transaction discarded because of previous errors.');
  const replies: RespReply[] = [];
  let bytes = 0;
  for (const group of transaction.groups()) {
    const isFull = bytes > REPLY_BYTES_MAX;
    const answers = isFull ? [] : await Promise.all(group.map((command) => command.carryOut()));
    group.forEach(({ isWrite }, index) => {
      const { reply, receipt } = answers[index] ?? { reply: NOT_DONE, receipt: undefined };
      replies.push(reply);
      bytes += bytesOf(reply);
      if (receipt === undefined) return;
      if (isWrite) session.lastWrite = receipt;
      if (isWeaker(receipt, call.receipt)) call.receipt = receipt;
    });
  }
  return replies;
}

function bytesOf(reply: RespReply): number {
  if (reply instanceof Uint8Array) return reply.length;
  return Array.isArray(reply) ? (reply as readonly RespReply[]).reduce<number>((sum, one) => sum + bytesOf(one), 0) : 0;
}
