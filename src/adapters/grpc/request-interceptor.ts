/**
 * Authenticates a call on its headers, and reads its messages within the upload budget. By itself, grpc-js buffers and
 * decompresses the whole request of every call before the handler runs.
 */
import type { ServerHttp2Stream } from 'node:http2';
import { unzipSync } from 'node:zlib';
import {
  Metadata,
  ServerInterceptingCall,
  status,
  type ServerInterceptingCallInterface as Call,
  type ServerInterceptor,
  type ServerMethodDefinition,
} from '@grpc/grpc-js';
import { LARGE_VALUE_BYTES } from '../../core/defaults.js';
import type { Upload, UploadBudget } from '../../core/limits/upload-budget.js';
import { userOf, type AuthGuard } from './auth-guard.js';
import { takeHttp2Stream } from './call-message-io.js';
import { LINK_PATH, PIPE_PATH } from './frame-stream.js';
import { failure, frameRefusal, type CallStatus } from './grpc-errors.js';
import { MESSAGE_BYTES_MAX } from './grpc-options.js';
import { MessageReader, OversizedMessage } from './message-framing.js';

type Listener = Parameters<Call['start']>[0];
type Method = ServerMethodDefinition<unknown, unknown>;

interface Message {
  readonly bytes: Buffer;
  readonly isCompressed: boolean;
}

interface InterceptorDeps {
  readonly guard: AuthGuard;
  readonly uploads: UploadBudget;
  /** The message size limits of the methods that need no authentication, by path. None may exceed 16 KiB. */
  readonly publicMethods: ReadonlyMap<string, number>;
}

/** The frame streams are not intercepted: their handlers start on the headers, and do their own reading. */
export function requestInterceptor(deps: InterceptorDeps): ServerInterceptor {
  return (method, call) => {
    if (method.path !== PIPE_PATH && method.path !== LINK_PATH) return new GuardedCall(call, method, deps);
    // oxlint-disable-next-line typescript/no-unsafe-class-instance-assignment -- grpc-js needs only the interface
    return call as ServerInterceptingCall;
  };
}

class GuardedCall extends ServerInterceptingCall {
  readonly #call: Call;
  readonly #method: Method;
  readonly #deps: InterceptorDeps;
  readonly #bytesMax: number;
  /** Undefined if the stream is not accessible. grpc-js then reads the messages, outside the budget. */
  readonly #stream: ServerHttp2Stream | undefined;
  #listener: Listener | undefined;
  /** Undefined once the call reads no more input. */
  #reader: MessageReader | undefined;
  #messages: Message[] = [];
  /** Only a large or compressed request has one. It lasts until the response starts, to cover the wait for a turn. */
  #upload: Upload | undefined;
  #user: string | undefined;
  #isReadPending = false;
  #hasInputEnded = false;

  constructor(call: Call, method: Method, deps: InterceptorDeps) {
    super(call);
    this.#call = call;
    this.#method = method;
    this.#deps = deps;
    this.#bytesMax = deps.publicMethods.get(method.path) ?? MESSAGE_BYTES_MAX;
    this.#stream = takeHttp2Stream(call)?.on('data', (chunk: Buffer) => this.#take(chunk));
    const received = (bytes: Buffer): void => this.#enqueue(bytes, false);
    const receivedCompressed = (bytes: Buffer): void => this.#enqueue(bytes, true);
    this.#reader = new MessageReader(this.#bytesMax, { received, receivedCompressed }, true);
  }

  override start(listener: Listener): void {
    this.#listener = listener;
    this.#call.start({
      onReceiveMetadata: (metadata) => {
        const { guard, publicMethods } = this.#deps;
        const who = publicMethods.has(this.#method.path)
          ? undefined
          : guard.identify({ metadata, getAuthContext: () => this.getAuthContext() });
        this.#user = userOf(who);
        if (who !== undefined && 'details' in who) this.sendStatus(who);
        else listener.onReceiveMetadata(metadata);
      },
      onReceiveMessage: (message: unknown) => {
        if (Buffer.isBuffer(message) && message.length > this.#bytesMax) this.sendStatus(this.#tooLarge());
        else listener.onReceiveMessage(message);
      },
      onReceiveHalfClose: () => {
        this.#hasInputEnded = true;
        this.#deliver();
      },
      onCancel: () => {
        this.#discardInput();
        listener.onCancel();
      },
    });
  }

  override startRead(): void {
    this.#isReadPending = true;
    if (this.#messages.length > 0 || this.#hasInputEnded) process.nextTick(() => this.#deliver());
    else this.#call.startRead();
  }

  override sendMetadata(metadata: Metadata): void {
    this.#upload?.release();
    super.sendMetadata(metadata);
  }

  override sendStatus(result: Parameters<Call['sendStatus']>[0]): void {
    this.#discardInput();
    super.sendStatus(result);
  }

  #take(chunk: Buffer): void {
    const reader = this.#reader;
    if (reader === undefined) return;
    try {
      reader.take(chunk);
    } catch (error) {
      return this.sendStatus(frameRefusal(error));
    }
    if (this.#method.requestStream) {
      if (this.#messages.length > 0) this.#stream?.pause();
      return this.#deliver();
    }
    if (this.#messages.length + Math.sign(reader.incompleteBytes) > 1)
      return this.sendStatus(plainStatus(status.UNIMPLEMENTED, 'this method takes only one request message'));
    const bytes = this.#messages[0]?.bytes.length ?? reader.bufferBytes;
    if (bytes > LARGE_VALUE_BYTES && !this.#reserve(bytes, Math.max(bytes, reader.incompleteBytes)))
      this.#stream?.pause();
    this.#upload?.received(chunk.length);
  }

  /** Copies a small message, because a view would retain a whole socket read for as long as its value lives. */
  #enqueue(bytes: Buffer, isCompressed: boolean): void {
    this.#messages.push({ bytes: bytes.length > LARGE_VALUE_BYTES ? bytes : Buffer.from(bytes), isCompressed });
  }

  #reserve(bytes: number, sizeBytes = bytes): boolean {
    this.#upload ??= this.#deps.uploads.open(this.getPeer(), {
      user: () => this.#user,
      granted: () => {
        this.#stream?.resume();
        this.#deliver();
      },
      refused: (error) => this.sendStatus(failure(error)),
    });
    return this.#upload.reserve(bytes, sizeBytes);
  }

  /** Passes the next message, or the end of the input, to the handler. A single request waits for that end. */
  #deliver(): void {
    const mayDeliver = this.#hasInputEnded || (this.#method.requestStream && this.#messages.length > 0);
    if (!mayDeliver || !this.#isReadPending || this.#reader === undefined) return;
    const message = this.#messages[0];
    if (message !== undefined) return this.#deliverMessage(message);
    this.#reader = undefined;
    this.#listener?.onReceiveHalfClose();
  }

  #deliverMessage(message: Message): void {
    // The size of a compressed message is unknown, so it needs the maximum until it is decompressed.
    const neededBytes = message.isCompressed ? this.#bytesMax : message.bytes.length;
    if (neededBytes > LARGE_VALUE_BYTES && !this.#reserve(neededBytes)) return;
    const bytes = message.isCompressed ? this.#decompress(message.bytes) : message.bytes;
    if (!Buffer.isBuffer(bytes)) return this.sendStatus(bytes);
    this.#upload?.reserve(bytes.length > LARGE_VALUE_BYTES ? bytes.length : 0);
    this.#upload?.complete();
    this.#messages.shift();
    this.#isReadPending = false;
    this.#listener?.onReceiveMessage(this.#method.requestDeserialize(bytes));
  }

  #decompress(bytes: Buffer): Buffer | CallStatus {
    // grpc-js removes the grpc-encoding header from the metadata.
    const encoding = String(Reflect.get(this.#call, 'incomingEncoding') ?? 'gzip');
    if (encoding === 'identity') return bytes;
    if (encoding !== 'gzip' && encoding !== 'deflate')
      return plainStatus(status.UNIMPLEMENTED, 'the message has an unsupported grpc-encoding. Use gzip or deflate');
    try {
      return unzipSync(bytes, { maxOutputLength: this.#bytesMax });
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ERR_BUFFER_TOO_LARGE') return this.#tooLarge();
      return plainStatus(status.INTERNAL, `the message is not valid ${encoding} data`);
    }
  }

  #tooLarge(): CallStatus {
    return frameRefusal(new OversizedMessage(`the message is larger than the maximum of ${this.#bytesMax} bytes`));
  }

  #discardInput(): void {
    this.#reader = undefined;
    this.#messages = [];
    this.#upload?.release();
  }
}

function plainStatus(code: status, details: string): CallStatus {
  return { code, details, metadata: new Metadata() };
}
