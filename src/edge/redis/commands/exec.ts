/** The two ways in which EXEC runs a transaction: as one compare-and-set, or command by command. */
import type { Clock } from '../../../ports/clock.js';
import { toErrorReply } from '../error-replies.js';
import { ErrorReply, NULL_ARRAY, type RespReply } from '../resp/reply.js';
import { unlessExpired, VersionChanged, type AsyncEdit } from '../store/read-modify-write.js';
import type { QueuedCommand, Transaction, WatchedKey } from '../transaction.js';
import { recordReceipt, type CommandCall } from './command.js';
import { REPLY_BYTES_MAX, weakerReceipt } from './multi-key.js';

/**
 * How long a WATCH of a key without a version is valid. It is shorter than the tombstone grace period, after which a
 * key that was created and deleted has no version again.
 */
const UNVERSIONED_WATCH_MS = 3_600_000;
/** Number of commands after which a transaction yields to the event loop, which it may share with a node. */
const COMMANDS_PER_YIELD = 128;

const SKIPPED_OVER_REPLY_LIMIT = new ErrorReply(
  `ERR This command was not executed: the preceding replies exceed ${REPLY_BYTES_MAX} bytes.`,
);
const SKIPPED_AFTER_FAILURE = new ErrorReply(
  'TRYAGAIN This command was not executed, because a preceding command failed.',
);
const REPLIES_TOO_LARGE = new ErrorReply(
  `EXECABORT Transaction discarded because its replies exceed ${REPLY_BYTES_MAX} bytes. Nothing was done. Read less in it.`,
);

/** Applies the commands to `key` in one write. Replies with a null array if the watched key has changed. */
export async function execAtomically(
  call: CommandCall,
  { commands }: Transaction,
  key: string,
  watched: WatchedKey | undefined,
): Promise<RespReply> {
  const { session, endpoint } = call;
  const { clock } = endpoint;
  const { database, chosenLevel } = session;
  if (watched && watched.version === undefined && clock.monotonicMs() - watched.sinceMs > UNVERSIONED_WATCH_MS)
    return NULL_ARRAY;
  const steps: AsyncEdit[] = [];
  for (const command of commands) steps.push(await commandToEdit(command));
  const edit = combineEdits(steps, clock);
  try {
    const { turns, level } = session;
    const result = await (watched ? turns.changeIfAt(key, edit, level, watched) : turns.change(key, edit, level));
    if (commands.some(({ isWrite }) => isWrite)) session.lastWrite = result.receipt;
    return recordReceipt(call, result).reply;
  } catch (error) {
    // Undo any SELECT or FULCRUM LEVEL in the transaction.
    session.database = database;
    session.chosenLevel = chosenLevel;
    if (error instanceof VersionChanged) return NULL_ARRAY;
    throw error;
  }
}

/** Returns a command's edit. A command without a key runs now, so that a retry of the write does not repeat it. */
async function commandToEdit(command: QueuedCommand): Promise<AsyncEdit> {
  let reply: RespReply;
  try {
    if (command.scope !== undefined) return command.toEdit();
    ({ reply } = await command.execute());
  } catch (error) {
    reply = toErrorReply(error);
  }
  return (held) => ({ reply, next: held });
}

/** Combines edits into one. As in Redis, an edit that fails does not affect the others. */
function combineEdits(steps: readonly AsyncEdit[], clock: Clock): AsyncEdit {
  return async (first, nowMs) => {
    const replies: RespReply[] = [];
    let [held, bytes] = [first, 0];
    for (const step of steps) {
      try {
        const { reply, next } = await step(held, nowMs);
        held = unlessExpired(next, nowMs);
        bytes += replySizeBytes(reply);
        replies.push(reply);
      } catch (error) {
        replies.push(toErrorReply(error));
      }
      if (bytes > REPLY_BYTES_MAX) throw REPLIES_TOO_LARGE;
      if (replies.length % COMMANDS_PER_YIELD === 0) await new Promise<void>((resolve) => clock.defer(resolve));
    }
    return { reply: replies, next: held };
  };
}

/**
 * Runs the commands so that each takes effect before the next. Stops if the cluster fails a command, because later
 * writes would otherwise appear without it. Sets `call.receipt` from the command with the fewest durable copies.
 */
export async function execInOrder(call: CommandCall, transaction: Transaction): Promise<RespReply> {
  const replies: RespReply[] = [];
  let bytes = 0;
  let skipped: ErrorReply | undefined;
  for (const group of transaction.groups()) {
    const answers = skipped === undefined ? await Promise.all(group.map((command) => command.execute())) : [];
    for (const [index, { isWrite }] of group.entries()) {
      const { reply, receipt } = answers[index] ?? { reply: skipped!, receipt: undefined };
      replies.push(reply);
      bytes += replySizeBytes(reply);
      if (bytes > REPLY_BYTES_MAX) skipped ??= SKIPPED_OVER_REPLY_LIMIT;
      if (reply instanceof ErrorReply && /^(TRYAGAIN|OUTCOME_UNKNOWN) /.test(reply.message))
        skipped ??= SKIPPED_AFTER_FAILURE;
      if (receipt === undefined) continue;
      if (isWrite) call.session.lastWrite = receipt;
      call.receipt = weakerReceipt(receipt, call.receipt);
    }
  }
  return replies;
}

function replySizeBytes(reply: RespReply): number {
  if (reply instanceof Uint8Array) return reply.length;
  return Array.isArray(reply)
    ? (reply as readonly RespReply[]).reduce<number>((sum, one) => sum + replySizeBytes(one), 0)
    : 0;
}
