/** Types and helpers for defining Redis commands. */
import type { Receipt } from '../../../core/receipt.js';
import type { ServerContext } from '../server-context.js';
import type { RespReply } from '../resp/reply.js';
import type { CommandArgs } from '../resp/command-args.js';
import type { RedisSession } from '../session.js';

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

export interface Command {
  readonly name: string;
  /** Number of arguments, including the command name. A negative arity -N means at least N. */
  readonly arity: number;
  /** Short description for COMMAND DOCS. */
  readonly summary: string;
  /** Argument positions of the keys. A negative `last` counts from the end. */
  readonly keys?: readonly [first: number, last: number, step: number];
  readonly isWrite?: true;
  /** Makes the command a pipeline barrier: it waits for earlier commands, and later commands wait for it. */
  readonly isAlone?: true;
  /** Whether the command is allowed before authentication. */
  readonly isOpen?: true;
  /**
   * How the command behaves between MULTI and EXEC: `atOnce` runs it immediately and `refused` rejects it. By default
   * it is queued.
   */
  readonly amidMulti?: 'atOnce' | 'refused';
  /** Executes the command. A thrown error becomes an error reply. */
  readonly run: (call: CommandCall) => RespReply | Promise<RespReply>;
}

/** Defines a read-only command on a single key. */
export function readCommand(name: string, arity: number, summary: string, run: Command['run']): Command {
  return { name, arity, keys: [1, 1, 1], summary, run };
}

/** Defines a write command on a single key. */
export function writeCommand(name: string, arity: number, summary: string, run: Command['run']): Command {
  return { ...readCommand(name, arity, summary, run), isWrite: true };
}

/**
 * Saves the replication details of an SDK result for later FULCRUM RECEIPT and WAIT commands, and returns the result
 * unchanged.
 */
export function recordReceipt<R extends { readonly receipt: Receipt }>(call: CommandCall, result: R): R {
  call.receipt = result.receipt;
  return result;
}
