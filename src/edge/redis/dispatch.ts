/** Runs a command, or queues it for EXEC. */
import { keyPositions, type Command, type CommandCall } from './commands/command.js';
import { toErrorReply } from './error-replies.js';
import type { CommandArgs } from './resp/command-args.js';
import type { RespReply } from './resp/reply.js';
import { withDatabasePrefix, parseDatabase } from './rules/databases.js';
import { keyFromArgument } from './rules/key-names.js';
import type { AsyncEdit } from './store/read-modify-write.js';
import { combinedScope, SEVERAL_KEYS, type KeyScope, type Transaction } from './transaction.js';

export function execute(command: Command, call: CommandCall): RespReply | Promise<RespReply> {
  trackReads(command, call);
  return command.run(call);
}

/** Adds a command to an open MULTI transaction. Returns QUEUED, or an error if the queue is too large. */
export function enqueue(transaction: Transaction, command: Command, call: CommandCall): RespReply {
  const { words } = call;
  if (command.name === 'SELECT') transaction.database = parseDatabase(words.text(1)) ?? transaction.database;
  return transaction.enqueue({
    bytes: words.bytesInAll,
    scope: scopeOf(command, words, transaction.database),
    isWrite: command.isWrite === true,
    execute: async () => {
      try {
        return { reply: await execute(command, call), receipt: call.receipt };
      } catch (error) {
        return { reply: toErrorReply(error), receipt: call.receipt };
      }
    },
    toEdit: () => editOf(command, call),
  });
}

function editOf(command: Command, call: CommandCall): AsyncEdit {
  if (command.script !== undefined) return command.script.toEdit(call);
  trackReads(command, call);
  return (held, nowMs) => command.edit!(call.words, nowMs)(held, nowMs);
}

function scopeOf(command: Command, words: CommandArgs, database: number): KeyScope {
  if (command.isKeyspaceWide === true) return SEVERAL_KEYS;
  return (command.script?.keyPositions(words) ?? keyPositions(command, words))
    .map((at): KeyScope => withDatabasePrefix(database, keyFromArgument(words, at)))
    .reduce(combinedScope, undefined);
}

function trackReads(command: Command, { words, session }: CommandCall): void {
  if (session.tracking === undefined || command.isWrite === true) return;
  for (const at of keyPositions(command, words)) session.tracking.reads(session.storedKey(words, at));
}
