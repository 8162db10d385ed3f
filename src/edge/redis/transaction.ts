/** The queue of commands between MULTI and EXEC, and the keys that they access. */
import type { Receipt } from '../../core/receipt.js';
import { ErrorReply, StatusReply, type RespReply } from './resp/reply.js';
import type { AsyncEdit } from './store/read-modify-write.js';

/** Maximum size of the queue, equal to the size limit of a single command. */
const QUEUE_BYTES_MAX = 64 * 1024 * 1024;
/** Estimated memory overhead per queued command. */
const COMMAND_OVERHEAD_BYTES = 256;
/** Maximum number of concurrent commands. Each value is at most 1 MiB, so this bounds their memory. */
const CONCURRENCY_MAX = 64;

const QUEUED = new StatusReply('QUEUED');
const QUEUE_TOO_LARGE = new ErrorReply(
  'ERR The commands between MULTI and EXEC exceed 64 MiB. Send them in smaller batches.',
);

export interface QueuedCommandResult {
  readonly reply: RespReply;
  readonly receipt: Receipt | undefined;
}

/** The state of a key when WATCH read it. */
export interface WatchedKey {
  /** The stored key. */
  readonly key: string;
  /** The version of the value or of its deletion. Undefined if the key has neither. */
  readonly version: string | undefined;
  /** The monotonic time of the WATCH. */
  readonly sinceMs: number;
}

/** The scope of a command or transaction that is not limited to one key. */
export const SEVERAL_KEYS = Symbol('several keys');

/** The one stored key that is accessed, `SEVERAL_KEYS`, or undefined if no key is accessed. */
export type KeyScope = string | typeof SEVERAL_KEYS | undefined;

export function combinedScope(a: KeyScope, b: KeyScope): KeyScope {
  return a === undefined || b === undefined || a === b ? (a ?? b) : SEVERAL_KEYS;
}

export interface QueuedCommand {
  /** Size of the command's arguments. */
  readonly bytes: number;
  readonly scope: KeyScope;
  readonly isWrite: boolean;
  /** Executes the command. Errors are returned as replies, never thrown. */
  readonly execute: () => Promise<QueuedCommandResult>;
  /** Returns the command's effect instead of executing it. Requires a scope of one key. */
  readonly toEdit: () => AsyncEdit;
}

export class Transaction {
  #queue: QueuedCommand[] = [];
  #bytes = 0;
  /** True if a command was rejected while queuing, which makes EXEC abort. */
  isAborted = false;
  scope: KeyScope;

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
    this.scope = combinedScope(this.scope, command.scope);
    return QUEUED;
  }

  /** Marks the transaction as aborted and returns `refusal`. */
  abort(refusal: ErrorReply): ErrorReply {
    this.isAborted = true;
    this.#queue = [];
    return refusal;
  }

  /** Yields runs of commands on the same key. They may be started together, because the key's queue orders them. */
  *groups(): Generator<readonly QueuedCommand[], void, undefined> {
    let group: QueuedCommand[] = [];
    for (const command of this.#queue) {
      const isSameKey = typeof command.scope === 'string' && command.scope === group[0]?.scope;
      if (group.length === CONCURRENCY_MAX || (group.length > 0 && !isSameKey)) {
        yield group;
        group = [];
      }
      group.push(command);
    }
    if (group.length > 0) yield group;
  }
}
