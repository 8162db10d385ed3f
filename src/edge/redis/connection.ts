/**
 * One Redis client connection. Pipelined commands run concurrently, and replies are sent in request order. For
 * backpressure, reading pauses while too many commands are in flight or the client is not reading its replies.
 */
import type { Socket } from 'node:net';
import type { Receipt } from '../../core/receipt.js';
import type { CommandCall, Command } from './commands/command.js';
import { absentCommand } from './commands/absent.js';
import { commandNamed } from './commands/table.js';
import type { Door } from './door.js';
import { replyFailure, NO_AUTH } from './failures.js';
import { CommandReader, ProtocolError, type ReaderLimits } from './resp/command-reader.js';
import { Failure, type RespReply } from './resp/reply.js';
import type { ReplyWriter } from './resp/reply-writer.js';
import { Words } from './resp/words.js';
import type { Tracking } from './news/tracking.js';
import { keyIn } from './rules/key-names.js';
import type { RedisSession } from './session.js';
import type { KeptCommand } from './transaction.js';

const MEBIBYTE = 1024 * 1024;
/** The argument limit is above the 1 MiB value limit, so a slightly oversized value gets a specific error. */
const LIMITS: ReaderLimits = { words: 262_144, wordBytes: 4 * MEBIBYTE, commandBytes: 64 * MEBIBYTE };
/** Limits for unauthenticated clients, as in Redis. */
const STRANGER_LIMITS: ReaderLimits = { words: 10, wordBytes: 16_384, commandBytes: 65_536 };
/** Limits on the commands in flight: their number, and their total reply size as estimated from recent replies. */
const UNDER_WAY_MAX = 4_096;
const UNDER_WAY_BYTES = 16 * MEBIBYTE;
const FIRST_ANSWER_BYTES = 256 * 1024;
/** Buffered replies are written to the socket when they reach this size. */
const WRITE_BYTES = 256 * 1024;
const FORGETTING = 0.9;
/** A multi-key command with more arguments than this runs as a pipeline barrier. */
const KEYS_BESIDE_OTHERS = 64;
/** Signs of an HTTP request. The connection is closed, because a web page could hide commands in the body. */
const HTTP_WORDS = ['POST', 'HOST:'];
const NO_WORDS = Words.of([]);

/** Collects the connections to flush at the end of the event loop iteration. */
export interface TurnAnswers {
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
    readonly words: Words,
    readonly session: RedisSession,
    readonly door: Door,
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
  readonly #door: Door;
  readonly #outbox: TurnAnswers;
  readonly #reader = new CommandReader(LIMITS);
  /** Linked list of pending commands, in request order. */
  #first: Pending | undefined;
  #last: Pending | undefined;
  #underWay = 0;
  /** A barrier command that is waiting for earlier commands to finish. */
  #held: Words | undefined;
  /** The running barrier command, which blocks later commands. */
  #alone: Pending | undefined;
  #lastName: Uint8Array | undefined;
  #lastCommand: Command | undefined;
  #answerBytes = FIRST_ANSWER_BYTES;
  /** Whether a flush is already scheduled for this connection. */
  isDue = false;

  constructor(socket: Socket, session: RedisSession, door: Door, outbox: TurnAnswers) {
    this.#socket = socket;
    this.#session = session;
    this.#door = door;
    this.#outbox = outbox;
    session.tell = (reply) => this.#tell(reply);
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
      this.#answerBytes = Math.max(writer.length - before, this.#answerBytes * FORGETTING);
      if (one.result !== undefined) last = one;
      if (one.command?.isWrite === true) this.#session.lastWrite = one.receipt ?? this.#session.lastWrite;
      this.#first = one.next;
      this.#underWay -= 1;
      if (this.#alone === one) this.#alone = undefined;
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
        this.#reader.limits = this.#session.isIn ? LIMITS : STRANGER_LIMITS;
        const words = this.#held ?? this.#reader.next();
        this.#held = undefined;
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
      this.#alone !== undefined ||
      (this.#held !== undefined && this.#first !== undefined) ||
      this.#session.isEnding ||
      this.#underWay >= UNDER_WAY_MAX ||
      this.#underWay * this.#answerBytes > UNDER_WAY_BYTES ||
      this.#socket.writableNeedDrain
    );
  }

  #begin(words: Words): void {
    const command = this.#commandOf(words);
    const isAlone = command !== undefined && isAlonePart(command, words);
    if (isAlone && this.#first !== undefined) {
      this.#held = words;
      return;
    }
    const pending = new Pending(words, this.#session, this.#door, command);
    this.#append(pending);
    if (isAlone) this.#alone = pending;
    this.#door.commands += 1;
    try {
      const reply = this.#run(pending);
      if (reply instanceof Promise) this.#await(pending, reply);
      else this.#answer(pending, reply);
    } catch (error) {
      this.#answer(pending, replyFailure(error));
    }
    this.#quieten(pending);
  }

  /** Looks up the command. The last lookup is cached, because clients usually repeat the same command. */
  #commandOf(words: Words): Command | undefined {
    if (this.#lastName !== undefined && words.is(0, this.#lastName)) return this.#lastCommand;
    this.#lastName = Uint8Array.from(words.bytes(0));
    this.#lastCommand = commandNamed(words.text(0));
    return this.#lastCommand;
  }

  #run(pending: Pending): RespReply | Promise<RespReply> {
    const { command, words, session } = pending;
    const refusal = command === undefined ? this.#unknown(words) : refusalOf(command, words, session);
    const { transaction } = session;
    if (transaction !== undefined && command?.amidMulti !== 'atOnce')
      return refusal === undefined
        ? transaction.keep(kept(new Pending(words, session, this.#door, command)))
        : transaction.spoil(refusal);
    return refusal ?? carryOut(pending);
  }

  #unknown(words: Words): Failure {
    const name = words.name(0);
    if (HTTP_WORDS.includes(name)) {
      this.#session.isEnding = true;
      this.#socket.destroy();
    }
    return absentCommand(name);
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
    this.#underWay += 1;
  }

  /** Queues a push message behind pending replies, so that an invalidation cannot overtake the read it invalidates. */
  #tell(reply: RespReply): void {
    if (this.#socket.destroyed) return;
    // Disconnect slow consumers, as Redis does.
    if (this.#underWay > 2 * UNDER_WAY_MAX) return void this.#socket.destroy();
    const pending = new Pending(NO_WORDS, this.#session, this.#door, undefined);
    this.#append(pending);
    this.#answer(pending, reply);
  }

  /** Suppresses the reply according to CLIENT REPLY. SKIP suppresses its own reply and the next one. */
  #quieten(pending: Pending): void {
    const { session } = pending;
    if (session.replies === 'on') return;
    pending.isSilent = true;
    if (session.replies === 'skip') session.replies = 'skipNext';
    else if (session.replies === 'skipNext') session.replies = 'on';
  }

  /** Reports a protocol error and closes the connection, because the next command's start is unknown. */
  #refuse({ message }: ProtocolError): void {
    const pending = new Pending(NO_WORDS, this.#session, this.#door, undefined);
    this.#append(pending);
    this.#session.isEnding = true;
    this.#socket.pause();
    this.#answer(pending, new Failure(`ERR Protocol error: ${message}`));
  }
}

/** Checks authentication, arity and MULTI restrictions. Returns undefined if the command may run or be queued. */
function refusalOf(
  { name, arity, isOpen, amidMulti }: Command,
  words: Words,
  session: RedisSession,
): Failure | undefined {
  if (!session.isIn && isOpen !== true) return NO_AUTH;
  if (arity < 0 ? words.count < -arity : words.count !== arity)
    return new Failure(`ERR wrong number of arguments for '${name.toLowerCase()}' command`);
  if (session.transaction !== undefined && amidMulti === 'refused')
    return new Failure(`ERR ${name} is not allowed between MULTI and EXEC`);
  return undefined;
}

function carryOut(pending: Pending): RespReply | Promise<RespReply> {
  const { words, session } = pending;
  const command = pending.command!;
  if (session.tracking !== undefined && command.isWrite !== true) noteReads(session.tracking, command, words);
  return command.run(pending);
}

/** Wraps a command for later execution by EXEC. */
function kept(pending: Pending): KeptCommand {
  const { words } = pending;
  const command = pending.command!;
  return {
    bytes: words.bytesInAll,
    isAlone: isAlonePart(command, words),
    isWrite: command.isWrite === true,
    carryOut: async () => {
      try {
        return { reply: await carryOut(pending), receipt: pending.receipt };
      } catch (error) {
        return { reply: replyFailure(error), receipt: pending.receipt };
      }
    },
  };
}

function noteReads(tracking: Tracking, { keys }: Command, words: Words): void {
  if (keys === undefined) return;
  const [first, last, step] = keys;
  const end = last < 0 ? words.count + last : last;
  for (let at = first; at <= end; at += step) tracking.reads(keyIn(words, at));
}

function isAlonePart({ isAlone, keys }: Command, words: Words): boolean {
  return isAlone === true || (keys !== undefined && keys[1] < 0 && words.count > KEYS_BESIDE_OTHERS);
}
