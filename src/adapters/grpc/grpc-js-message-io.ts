/** Reads and writes the messages of a server call through the public API of grpc-js, at a higher cost per message. */
import type { CallMessageEvents, CallMessageIo, DuplexFrameStream } from './frame-stream.js';

export class GrpcJsMessageIo implements CallMessageIo {
  readonly #call: DuplexFrameStream;
  #isDiscarding = false;

  /** grpc-js itself ends a call whose input is not a valid gRPC message. */
  constructor(call: DuplexFrameStream, events: CallMessageEvents) {
    this.#call = call;
    call.on('data', (message: Buffer) => {
      if (!this.#isDiscarding) events.received(message);
    });
    call.on('end', () => events.ended());
  }

  write(message: Buffer, taken: () => void): void {
    if (this.#call.writable) this.#call.write(message, taken);
  }

  pause(isPaused: boolean): void {
    if (isPaused && !this.#isDiscarding) this.#call.pause();
    else this.#call.resume();
  }

  discard(): void {
    this.#isDiscarding = true;
    this.#call.resume();
  }
}
