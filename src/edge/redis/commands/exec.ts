/** Runs the commands of a transaction as one atomic step. */
import type { Clock } from '../../../ports/clock.js';
import { toErrorReply } from '../error-replies.js';
import { LimitError, type RespReply } from '../resp/reply.js';
import type { KeysEdit, KeyValues, TransactionResult } from '../store/key-transaction.js';
import { unlessExpired, UNREAD, type AsyncEdit } from '../store/read-modify-write.js';
import type { QueuedCommand, WatchedKeys } from '../transaction.js';
import type { CommandCall } from './command.js';
import { REPLY_BYTES_MAX } from './multi-key.js';

/** Number of commands after which a transaction yields to the event loop, which it may share with a node. */
const COMMANDS_PER_YIELD = 128;

const REPLIES_TOO_LARGE = new LimitError(`ERR The replies of the transaction exceed ${REPLY_BYTES_MAX} bytes.`);

/** A command needs the value of a key that was not read. Nothing was written. */
class ValueNeeded extends Error {}

interface Step extends Pick<QueuedCommand, 'keys' | 'isBlind'> {
  readonly edit: KeysEdit;
}

/**
 * Runs commands of which at most one accesses a key, and only one key. That command is atomic by itself, so it keeps
 * its own consistency level and required permissions.
 */
export async function execSingleAccess(
  call: CommandCall,
  commands: readonly QueuedCommand[],
): Promise<readonly RespReply[]> {
  const replies: RespReply[] = [];
  let bytes = 0;
  for (const command of commands) {
    const { reply, receipt } =
      bytes > REPLY_BYTES_MAX ? { reply: REPLIES_TOO_LARGE, receipt: undefined } : await command.execute();
    bytes += replySizeBytes(reply);
    replies.push(reply);
    if (receipt === undefined) continue;
    call.receipt = receipt;
    if (command.isWrite) call.session.lastWrite = receipt;
  }
  return replies;
}

/**
 * Applies the commands in one compare-and-set if `keys` has one key, which needs no transactions in the cluster, and
 * otherwise in one transaction. Rejects with `VersionChanged` if a watched key has changed.
 */
export async function execAtomically(
  call: CommandCall,
  commands: readonly QueuedCommand[],
  keys: readonly string[],
  watched: WatchedKeys,
): Promise<RespReply> {
  const { session, endpoint } = call;
  const edit = combineSteps(await stepsOf(commands), endpoint.clock);
  const isWrite = commands.some((command) => command.isWrite);
  const { turns, level } = session;
  let result: TransactionResult;
  if (keys.length > 1) {
    const transact = (read: readonly string[]): Promise<TransactionResult> => {
      const readKeys = [...new Set([...watched.keys(), ...read])];
      return turns.transact({ keys, readKeys, watched, isWrite, level, edit }, session);
    };
    result = await transact(keysToRead(commands)).catch((error: unknown) => {
      if (!(error instanceof ValueNeeded)) throw error;
      // A command that should have overwritten a key has failed.
      return transact(commands.flatMap((command) => (command.isBlind ? [] : command.keys)));
    });
  } else {
    const key = keys[0]!;
    const [change, required] = [editOfOneKey(key, edit), watched.get(key)];
    result = await (required ? turns.changeIfAt(key, change, level, required) : turns.change(key, change, level));
  }
  call.receipt = result.receipt;
  if (isWrite) session.lastWrite = result.receipt ?? session.lastWrite;
  return result.reply;
}

/** Returns the keys whose first command depends on their value. */
function keysToRead(commands: readonly QueuedCommand[]): string[] {
  const read = new Set<string>();
  for (const { keys, isBlind } of commands.toReversed()) for (const key of keys) read[isBlind ? 'delete' : 'add'](key);
  return [...read];
}

function editOfOneKey(key: string, edit: KeysEdit): AsyncEdit {
  return async (held, nowMs) => {
    const values: KeyValues = new Map([[key, held]]);
    return { reply: await edit(values, nowMs), next: values.get(key) ?? null };
  };
}

/** A command without a key runs now, so that a retry of the write does not repeat it. */
async function stepsOf(commands: readonly QueuedCommand[]): Promise<Step[]> {
  const steps: Step[] = [];
  let bytes = 0;
  for (const { keys, isBlind, toEdit, execute } of commands) {
    if (keys.length > 0) steps.push({ keys, isBlind, edit: editOrFailure(toEdit) });
    else {
      const { reply } = await execute();
      bytes += replySizeBytes(reply);
      if (bytes > REPLY_BYTES_MAX) throw REPLIES_TOO_LARGE;
      if (reply instanceof LimitError) throw reply;
      steps.push({ keys, isBlind, edit: () => reply });
    }
  }
  return steps;
}

function editOrFailure(toEdit: QueuedCommand['toEdit']): KeysEdit {
  try {
    return toEdit();
  } catch (error) {
    const reply = failureReply(error);
    return () => reply;
  }
}

/**
 * As in Redis, a command that fails does not affect the others. One that fails only in Fulcrum ends the transaction,
 * which would otherwise apply in part.
 */
function failureReply(error: unknown): RespReply {
  if (error instanceof LimitError) throw error;
  return toErrorReply(error);
}

function combineSteps(steps: readonly Step[], clock: Clock): KeysEdit {
  return async (values, nowMs) => {
    const replies: RespReply[] = [];
    let bytes = 0;
    for (const { keys, isBlind, edit } of steps) {
      if (!isBlind && keys.some((key) => values.get(key) === UNREAD)) throw new ValueNeeded();
      try {
        replies.push(await edit(values, nowMs));
      } catch (error) {
        replies.push(failureReply(error));
      }
      for (const key of keys) values.set(key, unlessExpired(values.get(key) ?? null, nowMs));
      bytes += replySizeBytes(replies.at(-1) ?? null);
      if (bytes > REPLY_BYTES_MAX) throw REPLIES_TOO_LARGE;
      if (replies.length % COMMANDS_PER_YIELD === 0) await new Promise<void>((resolve) => clock.defer(resolve));
    }
    return replies;
  };
}

function replySizeBytes(reply: RespReply): number {
  if (reply instanceof Uint8Array) return reply.length;
  return Array.isArray(reply)
    ? (reply as readonly RespReply[]).reduce<number>((sum, one) => sum + replySizeBytes(one), 0)
    : 0;
}
