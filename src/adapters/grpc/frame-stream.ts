/**
 * Frames on gRPC streams: what both ends of a Pipe or a Link need of gRPC, without the protos, whose loading takes a client
 * longer than its call.
 */
import type { ServerDuplexStream } from '@grpc/grpc-js';
import { WIRE_VERSION_MIN } from '../../core/wire-version.js';
import { CodecError } from '../wire/codec-error.js';

/** A stream with more than this waiting is asked for no more, and not read from where it is being served. */
const STREAM_QUEUE_BYTES_HIGH = 1024 * 1024;
const STREAM_QUEUE_FRAMES_HIGH = 16;

/** Sends frames on one stream and knows how much of them the stream has not taken yet. */
export class FrameStream {
  #queuedBytes = 0;
  #queuedFrames = 0;
  #isBackedUp = false;

  /** @param onRoom - called when a stream that had been backed up takes frames again */
  constructor(
    private readonly duplex: FrameDuplex,
    private readonly onRoom: () => void,
  ) {}

  get queuedBytes(): number {
    return this.#queuedBytes;
  }

  get isBackedUp(): boolean {
    return this.#isBackedUp;
  }

  send(frame: Buffer): void {
    this.#queuedBytes += frame.length;
    this.#queuedFrames += 1;
    this.duplex.write(frame, () => {
      this.#taken(frame.length);
    });
    if (this.#queuedFrames >= STREAM_QUEUE_FRAMES_HIGH || this.#queuedBytes > STREAM_QUEUE_BYTES_HIGH)
      this.#isBackedUp = true;
  }

  #taken(bytes: number): void {
    this.#queuedBytes -= bytes;
    this.#queuedFrames -= 1;
    if (!this.#isBackedUp || this.#queuedBytes > STREAM_QUEUE_BYTES_HIGH / 2) return;
    this.#isBackedUp = false;
    this.onRoom();
  }
}

/** The server's end of a Pipe or a Link. */
export type FrameCall = ServerDuplexStream<Buffer, Buffer>;
interface FrameDuplex {
  write(frame: Buffer, taken: () => void): void;
}

export const PIPE_PATH = '/fulcrum.v1.Kv/Pipe';
export const LINK_PATH = '/fulcrum.v1.Peer/Link';

/** The highest wire version of whoever dials. Those that do not send it speak the first one, and do not read it either. */
export const WIRE_VERSION_HEADER = 'fulcrum-wire-version';

/** What is spoken on a stream that was dialled. Throws a CodecError where the sides have nothing in common. */
export function agreedWireVersion({ metadata }: Pick<FrameCall, 'metadata'>, own: number): number {
  const theirs = Number(metadata.get(WIRE_VERSION_HEADER)[0] ?? WIRE_VERSION_MIN);
  if (Number.isInteger(theirs) && theirs >= WIRE_VERSION_MIN) return Math.min(theirs, own);
  throw new CodecError(`the caller speaks wire version ${theirs} at most, this node ${WIRE_VERSION_MIN} at least`);
}

/** Frames are parsed by their handlers, so that a malformed one is answered with a reason. */
export function asIs(bytes: Buffer): Buffer {
  return bytes;
}
