/**
 * One Redis client connection. Pipelined commands run concurrently, and replies are sent in request order. For
 * backpressure, reading pauses while too many commands are in flight or the client is not reading its replies.
 */
import type { Socket } from 'node:net';
import type { Receipt } from '../../core/receipt.js';
import { arityError, type CommandCall, type Command } from './commands/command.js';
import { unsupportedCommand } from './commands/unsupported.js';
import { commandNamed } from './commands/command-table.js';
import type { ServerContext } from './server-context.js';
import { execute, enqueue } from './dispatch.js';
import { replyFailure, NO_AUTH } from './error-replies.js';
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
/** Limits on the commands in flight: their number, and their total reply size as estimated from recent replies. */
const IN_FLIGHT_MAX = 4_096;
const IN_FLIGHT_BYTES = 16 * MEBIBYTE;
const FIRST_ANSWER_BYTES = 256 * 1024;
/** Buffered replies are written to the socket when they reach this size. */
const WRITE_BYTES = 256 * 1024;
const REPLY_SIZE_DECAY = 0.9;
/**
 * A multi-key command with more arguments than this does not run concurrently with other commands of its connection.
 */
const BARRIER_ARGUMENTS = 64;
/**
 * Command names that reveal an HTTP request sent to the Redis port. Such a connection is closed, because a malicious
 * web page could put Redis commands in the request body.
 */
const HTTP_WORDS = ['POST', 'HOST:'];
const NO_WORDS = CommandArgs.of([]);

/** Collects the connections to flush at the end of the event loop iteration. */
export interface FlushQueue {
  add(connection: Connection): void;
}

/** A command whose reply has not been sent yet. */
class Pending implements CommandCall {
  result: { readonly receipt: Receipt } | undefined;
  /** Undefined until the command completes. */
  reply: RespReply | undefined;
  next: Pending | undefined;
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
  readonly #outbox: FlushQueue;
  readonly #reader = new CommandReader(LIMITS);
  /** Linked list of pending commands, in request order. */
  #first: Pending | undefined;
  #last: Pending | undefined;
  #inFlight = 0;
  /** A command that must run alone and is waiting for this connection's earlier commands to finish. */
  #waitingBarrier: CommandArgs | undefined;
  /** The command that is currently running exclusively. Later commands on this connection wait for it. */
  #runningBarrier: Pending | undefined;
  #lastName: Uint8Array | undefined;
  #lastCommand: Command | undefined;
  #answerBytes = FIRST_ANSWER_BYTES;
  /** Whether a flush is already scheduled for this connection. */
  isDue = false;

  constructor(socket: Socket, session: RedisSession, endpoint: ServerContext, outbox: FlushQueue) {
    this.#socket = socket;
    this.#session = session;
    this.#context = endpoint;
    this.#outbox = outbox;
    session.push = (reply) => this.#push(reply);
    socket.on('data', (chunk: Buffer) => {
      this.#reader.feed(chunk);
      this.#proceed();
    });
    socket.on('drain', () => outbox.add(this));
    // A client that half-closes the socket still receives its pending replies.
    socket.on('end', () => this.end());
  }

  /** Closes the connection after all pending replies have been sent. */
  end(): void {
    this.#session.isEnding = true;
    this.#outbox.add(this);
  }

  /** Sends completed replies in order, stopping at the first command that is still running. */
  flush(writer: ReplyWriter): void {
    if (this.#socket.destroyed) return;
    let last: Pending | undefined;
    for (let one = this.#first; one?.reply !== undefined && !this.#socket.writableNeedDrain; one = this.#first) {
      const before = writer.length;
      if (!one.isSilent) writer.write(one.reply, this.#session.protocol);
      this.#answerBytes = Math.max(writer.length - before, this.#answerBytes * REPLY_SIZE_DECAY);
      if (one.result !== undefined) last = one;
      if (one.command?.isWrite === true) this.#session.lastWrite = one.receipt ?? this.#session.lastWrite;
      this.#first = one.next;
      this.#inFlight -= 1;
      if (this.#runningBarrier === one) this.#runningBarrier = undefined;
      if (writer.length >= WRITE_BYTES) this.#socket.write(writer.take());
    }
    if (writer.length > 0) this.#socket.write(writer.take());
    if (last !== undefined) this.#session.receipt = last.receipt;
    if (this.#session.isEnding && this.#first === undefined) this.#socket.end();
    else this.#proceed();
  }

  /** Starts as many buffered commands as the limits allow. Resumes the socket only when none are left. */
  #proceed(): void {
    if (this.#socket.destroyed) return;
    try {
      while (!this.#isFull) {
        this.#reader.limits = this.#session.isIn ? LIMITS : UNAUTHENTICATED_LIMITS;
        const words = this.#waitingBarrier ?? this.#reader.next();
        this.#waitingBarrier = undefined;
        if (words === undefined) {
          if (this.#socket.isPaused()) this.#socket.resume();
          return;
        }
        this.#begin(words);
      }
      this.#socket.pause();
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error;
      this.#refuse(error);
    }
  }

  get #isFull(): boolean {
    return (
      this.#runningBarrier !== undefined ||
      (this.#waitingBarrier !== undefined && this.#first !== undefined) ||
      this.#session.isEnding ||
      this.#inFlight >= IN_FLIGHT_MAX ||
      this.#inFlight * this.#answerBytes > IN_FLIGHT_BYTES ||
      this.#socket.writableNeedDrain
    );
  }

  #begin(words: CommandArgs): void {
    const command = this.#commandOf(words);
    const runsAsBarrier = command !== undefined && isBarrier(command, words);
    if (runsAsBarrier && this.#first !== undefined) {
      this.#waitingBarrier = words;
      return;
    }
    const pending = new Pending(words, this.#session, this.#context, command);
    this.#append(pending);
    if (runsAsBarrier) this.#runningBarrier = pending;
    this.#context.commands += 1;
    try {
      const reply = this.#run(pending);
      if (reply instanceof Promise) this.#await(pending, reply);
      else this.#answer(pending, reply);
    } catch (error) {
      this.#answer(pending, replyFailure(error));
    }
    this.#applyReplyMode(pending);
  }

  /** Looks up the command. The last lookup is cached, because clients usually repeat the same command. */
  #commandOf(words: CommandArgs): Command | undefined {
    if (this.#lastName !== undefined && words.is(0, this.#lastName)) return this.#lastCommand;
    this.#lastName = Uint8Array.from(words.bytes(0));
    this.#lastCommand = commandNamed(words.text(0));
    return this.#lastCommand;
  }

  #run(pending: Pending): RespReply | Promise<RespReply> {
    const { command, words, session } = pending;
    const refusal = command === undefined ? this.#unknown(words) : refusalOf(command, words, session);
    const { transaction } = session;
    if (transaction !== undefined && command?.duringMulti !== 'atOnce')
      return refusal === undefined
        ? enqueue(transaction, command!, new Pending(words, session, this.#context, command))
        : transaction.abort(refusal);
    // A transaction must end even if its token was revoked, because AUTH is not allowed inside one.
    if (refusal === NO_AUTH && ['EXEC', 'DISCARD'].includes(command!.name))
      session.transaction = session.watch = undefined;
    return refusal ?? execute(command!, pending);
  }

  #unknown(words: CommandArgs): ErrorReply {
    const name = words.name(0);
    if (HTTP_WORDS.includes(name)) {
      this.#session.isEnding = true;
      this.#socket.destroy();
    }
    return unsupportedCommand(name);
  }

  #await(pending: Pending, reply: Promise<RespReply>): void {
    reply.then(
      (given) => this.#answer(pending, given),
      (error: unknown) => this.#answer(pending, replyFailure(error)),
    );
  }

  #answer(pending: Pending, reply: RespReply): void {
    pending.reply = reply;
    if (pending === this.#first) this.#outbox.add(this);
  }

  #append(pending: Pending): void {
    if (this.#first === undefined) this.#first = pending;
    else this.#last!.next = pending;
    this.#last = pending;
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
    const pending = new Pending(NO_WORDS, this.#session, this.#context, undefined);
    this.#append(pending);
    this.#answer(pending, reply);
  }

  /** Suppresses the reply according to CLIENT REPLY. SKIP suppresses its own reply and the next one. */
  #applyReplyMode(pending: Pending): void {
    const { session } = pending;
    if (session.replies === 'on') return;
    pending.isSilent = true;
    if (session.replies === 'skip') session.replies = 'skipNext';
    else if (session.replies === 'skipNext') session.replies = 'on';
  }

  /** Reports a protocol error and closes the connection, because the next command's start is unknown. */
  #refuse({ message }: ProtocolError): void {
    const pending = new Pending(NO_WORDS, this.#session, this.#context, undefined);
    this.#append(pending);
    this.#session.isEnding = true;
    this.#socket.pause();
    this.#answer(pending, new ErrorReply(`ERR Protocol error: ${message}`));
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
  return runsAsBarrier === true || (keys !== undefined && keys[1] < 0 && words.count > BARRIER_ARGUMENTS);
}
