/** A minimal Redis client for tests: sends raw commands and decodes replies to JavaScript values. */
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';

/** A decoded reply. Errors are strings that start with a minus sign. */
export type DecodedReply = null | number | string | DecodedReply[] | Map<DecodedReply, DecodedReply>;

/** Converts a reply to text for regex assertions. */
export function replyText(reply: DecodedReply): string {
  return typeof reply === 'string' ? reply : JSON.stringify(reply);
}

export class RawRedis {
  #buffer = Buffer.alloc(0);
  readonly #waiting: ((reply: DecodedReply) => void)[] = [];
  readonly ended: Promise<unknown>;

  constructor(readonly socket: Socket) {
    this.ended = once(socket, 'close');
    socket.on('error', () => undefined);
    socket.on('data', (chunk: Buffer) => {
      this.#buffer = Buffer.concat([this.#buffer, chunk]);
      this.#notify();
    });
  }

  static async connect(t: { teardown: (run: () => void) => void }, port: number): Promise<RawRedis> {
    const socket = connect(port, '127.0.0.1');
    t.teardown(() => void socket.destroy());
    await once(socket, 'connect');
    return new RawRedis(socket);
  }

  /** Received data that has not been consumed. */
  get left(): string {
    return this.#buffer.toString('latin1');
  }

  next(): Promise<DecodedReply> {
    return new Promise((resolve) => {
      this.#waiting.push(resolve);
      this.#notify();
    });
  }

  #notify(): void {
    while (this.#waiting.length > 0) {
      const read = replyAt(this.#buffer, 0);
      if (read === undefined) return;
      this.#buffer = this.#buffer.subarray(read.end);
      this.#waiting.shift()!(read.reply);
    }
  }

  ask(...words: readonly (string | number | Uint8Array)[]): Promise<DecodedReply> {
    this.socket.write(encoded(words));
    return this.next();
  }

  /** Sends a space-separated command. Quoting is not supported. */
  say(line: string): Promise<DecodedReply> {
    return this.ask(...line.split(' '));
  }

  /** Pipelines the commands between MULTI and EXEC, and returns the reply to EXEC. */
  async transact(...lines: readonly string[]): Promise<DecodedReply> {
    return (await Promise.all(['MULTI', ...lines, 'EXEC'].map((line) => this.say(line)))).at(-1)!;
  }
}

export function encoded(words: readonly (string | number | Uint8Array)[]): Buffer {
  const parts = words.map((word) => (typeof word === 'number' ? Buffer.from(String(word)) : Buffer.from(word)));
  return Buffer.concat([
    Buffer.from(`*${parts.length}\r\n`),
    ...parts.flatMap((part) => [Buffer.from(`$${part.length}\r\n`), part, Buffer.from('\r\n')]),
  ]);
}

interface Read {
  readonly reply: DecodedReply;
  readonly end: number;
}

export function replyAt(buffer: Buffer, at: number): Read | undefined {
  const lineEnd = buffer.indexOf('\r\n', at);
  if (lineEnd < 0) return undefined;
  const kind = String.fromCharCode(buffer[at]!);
  const line = buffer.toString('utf8', at + 1, lineEnd);
  const end = lineEnd + 2;
  switch (kind) {
    case '+':
      return { reply: line, end };
    case '-':
      return { reply: `-${line}`, end };
    case ':':
      return { reply: Number(line), end };
    case '_':
      return { reply: null, end };
    case '$':
      return bulkAt(buffer, end, Number(line));
    case '>':
    case '*':
      return line === '-1' ? { reply: null, end } : itemsAt(buffer, end, Number(line));
    case '%':
      return fieldsAt(buffer, end, Number(line));
    default:
      throw new Error(`no reply begins with ${JSON.stringify(kind)}`);
  }
}

function bulkAt(buffer: Buffer, at: number, length: number): Read | undefined {
  if (length < 0) return { reply: null, end: at };
  if (buffer.length < at + length + 2) return undefined;
  return { reply: buffer.toString('latin1', at, at + length), end: at + length + 2 };
}

function itemsAt(buffer: Buffer, at: number, count: number): { reply: DecodedReply[]; end: number } | undefined {
  const reply: DecodedReply[] = [];
  let end = at;
  for (let i = 0; i < count; i += 1) {
    const item = replyAt(buffer, end);
    if (item === undefined) return undefined;
    reply.push(item.reply);
    end = item.end;
  }
  return { reply, end };
}

function fieldsAt(buffer: Buffer, at: number, count: number): Read | undefined {
  const items = itemsAt(buffer, at, count * 2);
  if (items === undefined) return undefined;
  const { reply, end } = items;
  return { reply: new Map(Array.from({ length: count }, (_, i) => [reply[i * 2]!, reply[i * 2 + 1]!])), end };
}
