/** The queue of commands between MULTI and EXEC, and the keys that they access. */
import { ErrorReply, StatusReply, type RespReply } from './resp/reply.js';
import type { KeysEdit, TransactionResult } from './store/key-transaction.js';
import type { RequiredVersion } from './store/read-modify-write.js';

/** Maximum size of the queue, equal to the size limit of a single command. */
const QUEUE_BYTES_MAX = 64 * 1024 * 1024;
/** Estimated memory overhead per queued command. */
const COMMAND_OVERHEAD_BYTES = 256;

const QUEUED = new StatusReply('QUEUED');
const QUEUE_TOO_LARGE = new ErrorReply(
  'ERR The commands between MULTI and EXEC exceed 64 MiB. Use smaller transactions, or a pipeline without MULTI.',
);

/** The state of a key when WATCH read it. */
export interface WatchedKey extends RequiredVersion {
  /** The monotonic time of the WATCH. */
  readonly sinceMs: number;
}

/** The keys that guard the next EXEC, by stored key. */
export type WatchedKeys = ReadonlyMap<string, WatchedKey>;

export interface QueuedCommand {
  /** Size of the command's arguments. */
  readonly bytes: number;
  /** The stored keys that the command names. */
  readonly keys: readonly string[];
  readonly isKeyspaceWide: boolean;
  readonly isWrite: boolean;
  /** Whether the command's effect and reply do not depend on the values of its keys. */
  readonly isBlind: boolean;
  /** Executes the command. Errors are returned as replies, never thrown. */
  readonly execute: () => Promise<TransactionResult>;
  /** Returns the command's effect instead of executing it. Requires at least one key. */
  readonly toEdit: () => KeysEdit;
}

export class Transaction {
  #queue: QueuedCommand[] = [];
  #bytes = 0;
  /** True if a command was rejected while queuing, which makes EXEC abort. */
  isAborted = false;

  constructor(
    /** The database in which the next queued command will run. */
    public database: number,
  ) {}

  get commands(): readonly QueuedCommand[] {
    return this.#queue;
  }

  enqueue(command: QueuedCommand): RespReply {
    if (this.isAborted) return QUEUED;
    this.#bytes += command.bytes + COMMAND_OVERHEAD_BYTES;
    if (this.#bytes > QUEUE_BYTES_MAX) return this.abort(QUEUE_TOO_LARGE);
    this.#queue.push(command);
    return QUEUED;
  }

  /** Marks the transaction as aborted and returns `refusal`. */
  abort(refusal: ErrorReply): ErrorReply {
    this.isAborted = true;
    this.#queue = [];
    return refusal;
  }
}
