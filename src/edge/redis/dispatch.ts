/** Runs a command, or queues it for EXEC. */
import { keyPositions, type Command, type CommandCall } from './commands/command.js';
import { toErrorReply } from './error-replies.js';
import type { RespReply } from './resp/reply.js';
import { withDatabasePrefix, parseDatabase } from './rules/databases.js';
import { keyFromArgument } from './rules/key-names.js';
import type { KeysEdit } from './store/key-transaction.js';
import type { AsyncEdit } from './store/read-modify-write.js';
import type { Transaction } from './transaction.js';

export function execute(command: Command, call: CommandCall): RespReply | Promise<RespReply> {
  trackReads(command, call);
  return command.run(call);
}

/** Adds a command to an open MULTI transaction. Returns QUEUED, or an error if the queue is too large. */
export function enqueue(transaction: Transaction, command: Command, call: CommandCall): RespReply {
  const { words } = call;
  if (command.name === 'SELECT') transaction.database = parseDatabase(words.text(1)) ?? transaction.database;
  const positions = command.script?.keyPositions(words) ?? keyPositions(command, words);
  const keys = positions.map((at) => withDatabasePrefix(transaction.database, keyFromArgument(words, at)));
  return transaction.enqueue({
    bytes: words.bytesInAll,
    keys,
    isKeyspaceWide: command.isKeyspaceWide === true,
    isWrite: command.isWrite === true,
    isBlind: command.isBlind?.(words) === true,
    execute: async () => {
      try {
        return { reply: await execute(command, call), receipt: call.receipt };
      } catch (error) {
        return { reply: toErrorReply(error), receipt: call.receipt };
      }
    },
    toEdit: () => editOf(command, call, keys),
  });
}

function editOf(command: Command, call: CommandCall, keys: readonly string[]): KeysEdit {
  const { editKeys, script, edit } = command;
  const { words } = call;
  trackReads(command, call);
  if (editKeys !== undefined) return (values) => editKeys(values, keys, words);
  const editKey: AsyncEdit = script?.toEdit(call) ?? ((held, nowMs) => edit!(words, nowMs)(held, nowMs));
  const key = keys[0]!;
  return async (values, nowMs) => {
    const { reply, next } = await editKey(values.get(key) ?? null, nowMs);
    values.set(key, next);
    return reply;
  };
}

function trackReads(command: Command, { words, session }: CommandCall): void {
  if (session.tracking === undefined || command.isWrite === true) return;
  for (const at of keyPositions(command, words)) session.tracking.reads(session.storedKey(words, at));
}
