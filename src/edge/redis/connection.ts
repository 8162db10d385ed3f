/**
 * One Redis client connection. Pipelined commands run concurrently, and replies are sent in request order. For
 * backpressure, reading pauses while too many commands are in flight or the client is not reading its replies.
 */
import type { Socket } from 'node:net';
import { FulcrumError } from '../../core/errors.js';
import type { Upload, UploadBudget } from '../../core/limits/upload-budget.js';
import type { Receipt } from '../../core/receipt.js';
import { arityError, type CommandCall, type Command } from './commands/command.js';
import { unsupportedCommand } from './commands/unsupported.js';
import { commandNamed } from './commands/command-table.js';
import type { ServerContext } from './server-context.js';
import { execute, enqueue } from './dispatch.js';
import { toErrorReply, NO_AUTH } from './error-replies.js';
import { CommandReader, ProtocolError, type ReaderLimits } from './resp/command-reader.js';
import { ErrorReply, type RespReply } from './resp/reply.js';
import type { ReplyWriter } from './resp/reply-writer.js';
import { CommandArgs } from './resp/command-args.js';
import type { RedisSession } from './session.js';

const MEBIBYTE = 1024 * 1024;
/**
 * Parser limits for authenticated clients. An argument may exceed the 1 MiB value limit, so that a slightly oversized
 * value gets a size error instead of a protocol error.
 */
const LIMITS: ReaderLimits = { words: 262_144, wordBytes: 4 * MEBIBYTE, commandBytes: 64 * MEBIBYTE };
/** Limits for unauthenticated clients, as in Redis. */
const UNAUTHENTICATED_LIMITS: ReaderLimits = { words: 10, wordBytes: 16_384, commandBytes: 65_536 };
/** The most that Node.js reads from a socket at once. */
const READ_BYTES_MAX = 64 * 1024;
/** A buffer up to this size needs no reservation. Commands up to {@link READ_BYTES_MAX} never need a larger one. */
const UNRESERVED_BYTES_MAX = 4 * READ_BYTES_MAX;
/** Limits on the commands in flight: their number, and their total reply size as estimated from recent replies. */
const IN_FLIGHT_MAX = 4_096;
const IN_FLIGHT_BYTES = 16 * MEBIBYTE;
const INITIAL_REPLY_ESTIMATE_BYTES = 256 * 1024;
/** Buffered replies are written to the socket when they reach this size. */
const FLUSH_THRESHOLD_BYTES = 256 * 1024;
const REPLY_SIZE_DECAY = 0.9;
/**
 * A multi-key command with more arguments than this does not run concurrently with other commands of its connection.
 */
const CONCURRENT_ARGS_MAX = 64;
/**
 * Command names that reveal an HTTP request sent to the Redis port. Such a connection is closed, because a malicious
 * web page could put Redis commands in the request body.
 */
const HTTP_REQUEST_TOKENS = ['POST', 'HOST:'];
const EMPTY_ARGS = CommandArgs.of([]);

/** Collects the connections to flush at the end of the event loop iteration. */
export interface FlushQueue {
  add(connection: Connection): void;
}

/** A command whose reply has not been sent yet. */
class PendingCommand implements CommandCall {
  result: { readonly receipt: Receipt } | undefined;
  /** Undefined until the command completes. */
  reply: RespReply | undefined;
  next: PendingCommand | undefined;
  isSilent = false;

  constructor(
    readonly words: CommandArgs,
    readonly session: RedisSession,
    readonly endpoint: ServerContext,
    readonly command: Command | undefined,
  ) {}

  get receipt(): Receipt | undefined {
    return this.result?.receipt;
  }

  set receipt(receipt: Receipt | undefined) {
    this.result = receipt && { receipt };
  }
}

export class Connection {
  readonly #socket: Socket;
  readonly #session: RedisSession;
  readonly #context: ServerContext;
  readonly #flushQueue: FlushQueue;
  readonly #upload: Upload;
  #reader = new CommandReader(LIMITS);
  /** Linked list of pending commands, in request order. */
  #firstPending: PendingCommand | undefined;
  #lastPending: PendingCommand | undefined;
  #inFlight = 0;
  /** A command that must run alone and is waiting for this connection's earlier commands to finish. */
  #waitingBarrier: CommandArgs | undefined;
  /** The command that is currently running exclusively. Later commands on this connection wait for it. */
  #runningBarrier: PendingCommand | undefined;
  #lastCommandName: Uint8Array | undefined;
  #lastCommand: Command | undefined;
  #estimatedReplyBytes = INITIAL_REPLY_ESTIMATE_BYTES;
  /** Whether a flush is already scheduled for this connection. */
  isDue = false;

  constructor(
    socket: Socket,
    session: RedisSession,
    endpoint: ServerContext,
    outbox: FlushQueue,
    uploads: UploadBudget,
  ) {
    this.#socket = socket;
    this.#session = session;
    this.#context = endpoint;
    this.#flushQueue = outbox;
    session.push = (reply) => this.#push(reply);
    this.#upload = uploads.open(session.address, {
      user: () => session.user,
      granted: () => this.#runBufferedCommands(),
      refused: (error) => this.#closeWithError(toErrorReply(new FulcrumError(error))),
    });
    socket.once('close', () => this.#upload.release());
    socket.on('data', (chunk: Buffer) => {
      if (session.isEnding) return;
      this.#upload.received(chunk.length);
      this.#reader.feed(chunk);
      this.#runBufferedCommands();
    });
    socket.on('drain', () => outbox.add(this));
    // A client that half-closes the socket still receives its pending replies.
    socket.on('end', () => this.end());
  }

  /** Closes the connection after all pending replies have been sent. */
  end(): void {
    this.#session.isEnding = true;
    this.#flushQueue.add(this);
  }

  /** Sends completed replies in order, stopping at the first command that is still running. */
  flush(writer: ReplyWriter): void {
    if (this.#socket.destroyed) return;
    let last: PendingCommand | undefined;
    for (
      let one = this.#firstPending;
      one?.reply !== undefined && !this.#socket.writableNeedDrain;
      one = this.#firstPending
    ) {
      const before = writer.length;
      if (!one.isSilent) writer.write(one.reply, this.#session.protocol);
      this.#estimatedReplyBytes = Math.max(writer.length - before, this.#estimatedReplyBytes * REPLY_SIZE_DECAY);
      if (one.result !== undefined) last = one;
      if (one.command?.isWrite === true) this.#session.lastWrite = one.receipt ?? this.#session.lastWrite;
      this.#firstPending = one.next;
      this.#inFlight -= 1;
      if (this.#runningBarrier === one) this.#runningBarrier = undefined;
      if (writer.length >= FLUSH_THRESHOLD_BYTES) this.#socket.write(writer.take());
    }
    if (writer.length > 0) this.#socket.write(writer.take());
    if (last !== undefined) this.#session.receipt = last.receipt;
    // The rest of the input is discarded, because a client may not read the last reply before its write has finished.
    if (this.#session.isEnding && this.#firstPending === undefined) this.#socket.end().resume();
    else this.#runBufferedCommands();
  }

  /** Starts as many buffered commands as the limits allow. Resumes the socket only when none are left. */
  #runBufferedCommands(): void {
    if (this.#socket.destroyed) return;
    try {
      while (!this.#mustPauseReading) {
        this.#reader.limits = this.#session.isIn ? LIMITS : UNAUTHENTICATED_LIMITS;
        const words = this.#waitingBarrier ?? this.#reader.next();
        this.#waitingBarrier = undefined;
        if (words === undefined) {
          if (!this.#reserveBuffer()) this.#socket.pause();
          else if (this.#socket.isPaused()) this.#socket.resume();
          return;
        }
        // Each large command queues for the budget again, so that a pipeline cannot keep its reservation forever.
        if (words.bytesInAll > READ_BYTES_MAX) this.#upload.release();
        this.#startCommand(words);
      }
      this.#socket.pause();
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error;
      this.#closeWithError(new ErrorReply(`ERR Protocol error: ${error.message}`));
    }
  }

  /** Reserves the memory that the next read needs. Returns false if the connection must wait for it. */
  #reserveBuffer(): boolean {
    const bytes = this.#reader.capacityAfter(READ_BYTES_MAX);
    return this.#upload.reserve(bytes > UNRESERVED_BYTES_MAX && this.#session.isIn ? bytes : 0);
  }

  get #mustPauseReading(): boolean {
    return (
      this.#runningBarrier !== undefined ||
      (this.#waitingBarrier !== undefined && this.#firstPending !== undefined) ||
      this.#session.isEnding ||
      // Under overload, the longest pipelines pause first. Refusals would not slow them down.
      this.#inFlight * (1 + this.#session.queuedCalls) >= IN_FLIGHT_MAX ||
      this.#inFlight * this.#estimatedReplyBytes > IN_FLIGHT_BYTES ||
      this.#socket.writableNeedDrain
    );
  }

  #startCommand(words: CommandArgs): void {
    const command = this.#commandOf(words);
    const runsAsBarrier = command !== undefined && isBarrier(command, words);
    if (runsAsBarrier && this.#firstPending !== undefined) {
      this.#waitingBarrier = words;
      return;
    }
    const pending = new PendingCommand(words, this.#session, this.#context, command);
    this.#append(pending);
    if (runsAsBarrier) this.#runningBarrier = pending;
    this.#context.commands += 1;
    try {
      const reply = this.#run(pending);
      if (reply instanceof Promise) this.#replyWhenSettled(pending, reply);
      else this.#setReply(pending, reply);
    } catch (error) {
      this.#setReply(pending, toErrorReply(error));
    }
    this.#applyReplyMode(pending);
  }

  /** Looks up the command. The last lookup is cached, because clients usually repeat the same command. */
  #commandOf(words: CommandArgs): Command | undefined {
    if (this.#lastCommandName !== undefined && words.is(0, this.#lastCommandName)) return this.#lastCommand;
    this.#lastCommandName = Uint8Array.from(words.bytes(0));
    this.#lastCommand = commandNamed(words.text(0));
    return this.#lastCommand;
  }

  #run(pending: PendingCommand): RespReply | Promise<RespReply> {
    const { command, words, session } = pending;
    const refusal = command === undefined ? this.#rejectUnknownCommand(words) : refusalOf(command, words, session);
    const { transaction } = session;
    if (transaction !== undefined && command?.duringMulti !== 'atOnce')
      return refusal === undefined
        ? enqueue(transaction, command!, new PendingCommand(words, session, this.#context, command))
        : transaction.abort(refusal);
    // A transaction must end even if its token was revoked, because AUTH is not allowed inside one.
    if (refusal === NO_AUTH && ['EXEC', 'DISCARD'].includes(command!.name))
      session.transaction = session.watch = undefined;
    return refusal ?? execute(command!, pending);
  }

  #rejectUnknownCommand(words: CommandArgs): ErrorReply {
    const name = words.name(0);
    if (HTTP_REQUEST_TOKENS.includes(name)) {
      this.#session.isEnding = true;
      this.#socket.destroy();
    }
    return unsupportedCommand(name);
  }

  #replyWhenSettled(pending: PendingCommand, reply: Promise<RespReply>): void {
    reply.then(
      (given) => this.#setReply(pending, given),
      (error: unknown) => this.#setReply(pending, toErrorReply(error)),
    );
  }

  #setReply(pending: PendingCommand, reply: RespReply): void {
    pending.reply = reply;
    if (pending === this.#firstPending) this.#flushQueue.add(this);
  }

  #append(pending: PendingCommand): void {
    if (this.#firstPending === undefined) this.#firstPending = pending;
    else this.#lastPending!.next = pending;
    this.#lastPending = pending;
    this.#inFlight += 1;
  }

  /**
   * Queues a push message behind the pending replies, so that a client never receives a cache invalidation before the
   * value that it applies to.
   */
  #push(reply: RespReply): void {
    if (this.#socket.destroyed) return;
    // Disconnect slow consumers, as Redis does.
    if (this.#inFlight > 2 * IN_FLIGHT_MAX) return void this.#socket.destroy();
    const pending = new PendingCommand(EMPTY_ARGS, this.#session, this.#context, undefined);
    this.#append(pending);
    this.#setReply(pending, reply);
  }

  /** Suppresses the reply according to CLIENT REPLY. SKIP suppresses its own reply and the next one. */
  #applyReplyMode(pending: PendingCommand): void {
    const { session } = pending;
    if (session.replies === 'on') return;
    pending.isSilent = true;
    if (session.replies === 'skip') session.replies = 'skipNext';
    else if (session.replies === 'skipNext') session.replies = 'on';
  }

  /** Fails the command that is arriving and closes the connection, because the next command's start is unknown. */
  #closeWithError(reply: ErrorReply): void {
    this.#reader = new CommandReader(LIMITS);
    this.#upload.release();
    const pending = new PendingCommand(EMPTY_ARGS, this.#session, this.#context, undefined);
    this.#append(pending);
    this.#session.isEnding = true;
    this.#socket.pause();
    this.#setReply(pending, reply);
  }
}

/** Checks authentication, arity and MULTI restrictions. Returns undefined if the command may run or be queued. */
function refusalOf(command: Command, words: CommandArgs, session: RedisSession): ErrorReply | undefined {
  const { name, isOpen, duringMulti } = command;
  if (!session.isIn && isOpen !== true) return NO_AUTH;
  const wrongArity = arityError(command, words);
  if (wrongArity !== undefined) return wrongArity;
  if (session.transaction !== undefined && duringMulti === 'refused')
    return new ErrorReply(`ERR ${name} is not allowed between MULTI and EXEC`);
  return undefined;
}

function isBarrier({ isBarrier: runsAsBarrier, keys }: Command, words: CommandArgs): boolean {
  return runsAsBarrier === true || (keys !== undefined && keys[1] < 0 && words.count > CONCURRENT_ARGS_MAX);
}
