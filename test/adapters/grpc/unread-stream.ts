/**
 * A gRPC stream on raw HTTP/2 that reads only on demand, for backpressure tests. A grpc-js client always reads from the
 * network.
 */
import { connect, constants, type ClientHttp2Session, type ClientHttp2Stream } from 'node:http2';
import { VERSION_HEADER } from '../transport-harness.js';

/** Unsent data counts against the session's memory limit, and the default of 10 MB is too small. */
const SESSION_MEGABYTES = 1_000;
/** Size of the gRPC message prefix: one byte for the compression flag and four for the length. */
const PREFIX_BYTES = 5;

export class UnreadStream {
  readonly #session: ClientHttp2Session;
  readonly #stream: ClientHttp2Stream;
  #chunks: Buffer[] = [];
  #unparsedBytes = 0;
  /** Bytes required to parse the next prefix or message. */
  #neededBytes = PREFIX_BYTES;

  constructor(address: string, path: string) {
    this.#session = connect(`http://${address}`, { maxSessionMemory: SESSION_MEGABYTES });
    this.#stream = this.#session.request({
      [constants.HTTP2_HEADER_METHOD]: 'POST',
      [constants.HTTP2_HEADER_PATH]: path,
      [constants.HTTP2_HEADER_CONTENT_TYPE]: 'application/grpc',
      [constants.HTTP2_HEADER_TE]: 'trailers',
      ...VERSION_HEADER,
    });
    this.#stream.on('error', () => undefined);
  }

  /** Bytes written that the server has not accepted yet. */
  get unsentBytes(): number {
    return this.#stream.writableLength;
  }

  send(message: Uint8Array): void {
    const prefix = Buffer.alloc(PREFIX_BYTES);
    prefix.writeUInt32BE(message.length, 1);
    this.#stream.write(Buffer.concat([prefix, message]));
  }

  /** Ends the sending side of the stream. */
  finish(): void {
    this.#stream.end();
  }

  /** Starts reading all messages. */
  read(received: (message: Buffer) => void): void {
    this.#stream.on('data', (chunk: Buffer) => {
      this.#chunks.push(chunk);
      this.#unparsedBytes += chunk.length;
      while (this.#unparsedBytes >= this.#neededBytes) this.#parse(received);
    });
  }

  /** Reads one message and pauses again. */
  readOne(): Promise<Buffer> {
    return new Promise((resolve) => {
      this.read((message) => {
        this.#stream.pause();
        resolve(message);
      });
    });
  }

  close(): void {
    this.#session.destroy();
  }

  #parse(received: (message: Buffer) => void): void {
    const bytes = Buffer.concat(this.#chunks);
    const end = PREFIX_BYTES + bytes.readUInt32BE(1);
    const isComplete = bytes.length >= end;
    if (isComplete) received(bytes.subarray(PREFIX_BYTES, end));
    this.#chunks = [isComplete ? bytes.subarray(end) : bytes];
    this.#unparsedBytes = this.#chunks[0]!.length;
    this.#neededBytes = isComplete ? PREFIX_BYTES : end;
  }
}
