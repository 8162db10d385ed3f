/**
 * Sends frames with backpressure on client-to-node and node-to-node gRPC streams. This module avoids importing the
 * protobuf definitions, because loading them would slow client startup.
 */
import type { ServerDuplexStream } from '@grpc/grpc-js';

/** High-water marks of the send queue. Above either one, a server stops sending replies and reading requests. */
const STREAM_QUEUE_BYTES_HIGH = 1024 * 1024;
const STREAM_QUEUE_FRAMES_HIGH = 16;

/** Sends frames on one stream and tracks the size of its send queue. */
export class FrameSender {
  #queuedBytes = 0;
  #queuedFrames = 0;
  #isBackedUp = false;

  /** @param onDrain - called when a backed-up stream has drained */
  constructor(
    private readonly duplex: FrameWritable,
    private readonly onDrain: () => void,
  ) {}

  get queuedBytes(): number {
    return this.#queuedBytes;
  }

  get isBackedUp(): boolean {
    return this.#isBackedUp;
  }

  send(frame: Buffer, taken?: () => void): void {
    this.#queuedBytes += frame.length;
    this.#queuedFrames += 1;
    this.duplex.write(frame, () => {
      this.#onFrameSent(frame.length);
      taken?.();
    });
    if (this.#queuedFrames >= STREAM_QUEUE_FRAMES_HIGH || this.#queuedBytes > STREAM_QUEUE_BYTES_HIGH)
      this.#isBackedUp = true;
  }

  #onFrameSent(bytes: number): void {
    this.#queuedBytes -= bytes;
    this.#queuedFrames -= 1;
    if (!this.#isBackedUp || this.#queuedBytes > STREAM_QUEUE_BYTES_HIGH / 2) return;
    this.#isBackedUp = false;
    this.onDrain();
  }
}

/** The server's end of a bidirectional gRPC stream from a client or another node. */
export type DuplexFrameStream = ServerDuplexStream<Buffer, Buffer>;
interface FrameWritable {
  write(frame: Buffer, taken: () => void): void;
}

export interface CallMessageEvents {
  received(message: Buffer): void;
  /** Called repeatedly while the bytes of a slow message arrive. */
  progressed(): void;
  /** Called if the input is not a valid gRPC message, or the upload budget refuses it. No message follows. */
  broken(why: unknown): void;
  /** Called when the client has finished sending. */
  ended(): void;
}

/** Reads and writes the messages of a server call. */
export interface CallMessageIo {
  /** Calls `taken` after the stream has sent the message. */
  write(message: Buffer, taken: () => void): void;
  /** Pauses or resumes reading. A pause applies backpressure to the sender. */
  pause(isPaused: boolean): void;
  /** Sets the size limit of the following messages. */
  limitMessages?(bytesMax: number): void;
  /** Raises the flow control window of the call's connection. */
  widenWindow?(): void;
  /** Discards all further input so that it does not block other calls on the connection. */
  discard(): void;
}

export const PIPE_PATH = '/fulcrum.v1.Kv/Pipe';
export const LINK_PATH = '/fulcrum.v1.Peer/Link';

/** The gRPC header that carries the caller's highest wire protocol version. */
export const WIRE_VERSION_HEADER = 'fulcrum-wire-version';

/** Returns the highest wire version that both sides of an inbound stream support, or 0 if the caller names none. */
export function negotiateWireVersion({ metadata }: Pick<DuplexFrameStream, 'metadata'>, own: number): number {
  const theirs = Number(metadata.get(WIRE_VERSION_HEADER)[0]);
  return Number.isInteger(theirs) ? Math.min(theirs, own) : 0;
}

/**
 * A gRPC serializer that passes bytes through unchanged. Handlers parse frames themselves so that they can explain why
 * one is malformed.
 */
export function passBytesThrough(bytes: Buffer): Buffer {
  return bytes;
}
