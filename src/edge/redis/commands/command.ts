/** Types and helpers for defining Redis commands. */
import type { Receipt } from '../../../core/receipt.js';
import type { ServerContext } from '../server-context.js';
import { ErrorReply, type RespReply } from '../resp/reply.js';
import type { CommandArgs } from '../resp/command-args.js';
import type { RedisSession } from '../session.js';
import type { KeyValues } from '../store/key-transaction.js';
import type { AsyncEdit, Edit, KnownValue } from '../store/read-modify-write.js';

export interface CommandCall {
  readonly words: CommandArgs;
  readonly session: RedisSession;
  readonly endpoint: ServerContext;
  /**
   * Replication details (such as the consistency guarantee) of the request that this command sent to the cluster, if
   * any.
   */
  receipt: Receipt | undefined;
  /**
   * The SDK result of the command. Set this instead of `receipt` to avoid building the receipt object until it is
   * needed.
   */
  result: { readonly receipt: Receipt } | undefined;
}

/** Parses a command into its effect on one key, resolving TTLs against `nowMs`. Throws if an argument is invalid. */
type EditParser = (words: CommandArgs, nowMs: number) => Edit;

export interface Command {
  readonly name: string;
  /** Number of arguments, including the command name. A negative arity -N means at least N. */
  readonly arity: number;
  /** Short description for COMMAND DOCS. */
  readonly summary: string;
  /** Argument positions of the keys. A negative `last` counts from the end. */
  readonly keys?: readonly [first: number, last: number, step: number];
  readonly isWrite?: true;
  /** Whether the command can access any key of a database, as SCAN does. */
  readonly isKeyspaceWide?: true;
  /** Makes the command a pipeline barrier: it waits for earlier commands, and later commands wait for it. */
  readonly isBarrier?: true;
  /** Whether the command is allowed before authentication. */
  readonly isOpen?: true;
  /**
   * How the command behaves between MULTI and EXEC: `atOnce` runs it immediately and `refused` rejects it. By default
   * it is queued.
   */
  readonly duringMulti?: 'atOnce' | 'refused';
  /** The command's effect if it names one distinct key. Transactions and scripts combine these. */
  readonly edit?: EditParser;
  /** The effect of a command that may name several keys. `keys` has the stored key of each key argument. */
  readonly editKeys?: (values: KeyValues, keys: readonly string[], words: CommandArgs) => RespReply;
  /** Whether the effect and the reply do not depend on the keys' values, so that a transaction need not read them. */
  readonly isBlind?: (words: CommandArgs) => boolean;
  /** Replaces `keys` and `edit` in a transaction for a script, whose arguments state how many keys it has. */
  readonly script?: {
    readonly keyPositions: (words: CommandArgs) => number[];
    readonly toEdit: (call: CommandCall) => AsyncEdit;
  };
  /** Executes the command. A thrown error becomes an error reply. */
  readonly run: (call: CommandCall) => RespReply | Promise<RespReply>;
}

/** Defines a read-only command on a single key. By default it reads the key and replies as `edit` does. */
export function readCommand(
  name: string,
  arity: number,
  summary: string,
  edit: EditParser,
  run?: Command['run'],
): Command {
  return { name, arity, keys: [1, 1, 1], summary, edit, run: run ?? ((call) => runReadCommand(call, edit)) };
}

/** Defines a write command on a single key. By default it applies `edit` as an atomic read-modify-write. */
export function writeCommand(
  name: string,
  arity: number,
  summary: string,
  edit: EditParser,
  run?: Command['run'],
): Command {
  const applyEdit = (call: CommandCall): Promise<RespReply> => modifyKey(call, edit(call.words, call.session.nowMs()));
  return { ...readCommand(name, arity, summary, edit, run ?? applyEdit), isWrite: true };
}

/** Applies an atomic read-modify-write to the command's first key. */
export async function modifyKey(call: CommandCall, how: Edit, guess?: KnownValue): Promise<RespReply> {
  const { words, session } = call;
  return recordReceipt(call, await session.turns.change(session.storedKey(words, 1), how, session.level, guess)).reply;
}

async function runReadCommand(call: CommandCall, parse: EditParser): Promise<RespReply> {
  const { words, session } = call;
  const edit = parse(words, session.nowMs());
  const read = await session.turns.read(session.storedKey(words, 1), session.level);
  const { found, value, expiresAtMs } = recordReceipt(call, read);
  return edit(found ? { value, expiresAtMs } : null, session.nowMs()).reply;
}

/** The argument positions of a command's keys. */
export function keyPositions({ keys }: Pick<Command, 'keys'>, words: CommandArgs): number[] {
  if (keys === undefined) return [];
  const [first, last, step] = keys;
  const positions: number[] = [];
  for (let at = first; at <= (last < 0 ? words.count + last : last); at += step) positions.push(at);
  return positions;
}

/** Returns the error for a wrong number of arguments, or undefined if the number is right. */
export function arityError({ name, arity }: Command, words: CommandArgs): ErrorReply | undefined {
  if (arity < 0 ? words.count >= -arity : words.count === arity) return undefined;
  return new ErrorReply(`ERR wrong number of arguments for '${name.toLowerCase()}' command`);
}

/**
 * Saves the replication details of an SDK result for later FULCRUM RECEIPT and WAIT commands, and returns the result
 * unchanged.
 */
export function recordReceipt<R extends { readonly receipt: Receipt }>(call: CommandCall, result: R): R {
  call.receipt = result.receipt;
  return result;
}
