/**
 * The queue of commands between MULTI and EXEC. The commands run independently, not atomically, so other clients can
 * observe partial results.
 */
import type { Receipt } from '../../core/receipt.js';
import { ErrorReply, Status, type RespReply } from './resp/reply.js';

/** Maximum size of the queue, equal to the size limit of a single command. */
const QUEUE_BYTES_MAX = 64 * 1024 * 1024;
/** Estimated memory overhead per queued command. */
const COMMAND_BYTES = 256;
/** Maximum number of concurrent commands. Each value is at most 1 MiB, so this bounds their memory. */
const CONCURRENCY_MAX = 64;

const QUEUED = new Status('QUEUED');
const TOO_MUCH = new ErrorReply('ERR The commands between MULTI and EXEC exceed 64 MiB. Send them in smaller batches.');

export interface TransactionAnswer {
  readonly reply: RespReply;
  readonly receipt: Receipt | undefined;
}

export interface QueuedCommand {
  /** Size of the command's arguments. */
  readonly bytes: number;
  /** Whether the command is a barrier, which must not run concurrently with others. */
  readonly isAlone: boolean;
  readonly isWrite: boolean;
  /** Executes the command. Errors are returned as replies, never thrown. */
  readonly carryOut: () => Promise<TransactionAnswer>;
}

export class Transaction {
  #queue: QueuedCommand[] = [];
  #bytes = 0;
  /** True if a command was rejected while queuing, which makes EXEC abort. */
  isSpoilt = false;

  enqueue(command: QueuedCommand): RespReply {
    if (this.isSpoilt) return QUEUED;
    this.#bytes += command.bytes + COMMAND_BYTES;
    if (this.#bytes > QUEUE_BYTES_MAX) return this.abort(TOO_MUCH);
    this.#queue.push(command);
    return QUEUED;
  }

  /** Marks the transaction as aborted and returns `refusal`. */
  abort(refusal: ErrorReply): ErrorReply {
    this.isSpoilt = true;
    this.#queue = [];
    return refusal;
  }

  /** Yields consecutive groups of commands that may run concurrently. */
  *groups(): Generator<readonly QueuedCommand[], void, undefined> {
    let group: QueuedCommand[] = [];
    for (const command of this.#queue) {
      if (group.length === CONCURRENCY_MAX || (group.length > 0 && (command.isAlone || group[0]!.isAlone))) {
        yield group;
        group = [];
      }
      group.push(command);
    }
    if (group.length > 0) yield group;
  }
}
