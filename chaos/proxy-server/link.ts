/** One direction of a proxied connection. Passes each chunk through the toxics, in order, to the target socket. */
import type { Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Chunk, ToxicStream, Toxic } from './toxics.js';

export class Link {
  readonly #queuedChunks: Chunk[] = [];
  readonly #stubs: ToxicStub[] = [];
  #hasSourceEnded = false;
  #isClosed = false;
  #wakeForwarder = (): void => undefined;
  #onTargetDrained = (): void => undefined;

  /** `end` is called to close the target socket after the last write. */
  constructor(
    source: Socket,
    private readonly target: Socket,
    toxics: readonly Toxic[],
    private readonly end: (target: Socket) => void,
  ) {
    for (const toxic of toxics) this.add(toxic);
    source.on('data', (data: Buffer) => {
      this.#queuedChunks.push({ data, atMs: performance.now() });
      if (this.#queuedChunks.length > this.#capacity) source.pause();
      this.#wakeForwarder();
    });
    for (const event of ['end', 'close']) {
      source.on(event, () => {
        this.#hasSourceEnded = true;
        this.#wakeForwarder();
      });
    }
    for (const event of ['drain', 'close']) target.on(event, () => this.#onTargetDrained());
    void this.#forwardChunks(source);
  }

  add(toxic: Toxic): void {
    const stub = new ToxicStub(toxic, this);
    const last = this.#stubs.at(-1);
    if (last !== undefined) last.next = stub;
    this.#stubs.push(stub);
    stub.begin();
  }

  /** Restarts a fault (toxic) on this connection after its attributes have changed. */
  update(toxic: Toxic): void {
    this.#stubs.find((stub) => stub.toxic === toxic)?.begin();
  }

  remove(toxic: Toxic): void {
    const index = this.#stubs.findIndex((stub) => stub.toxic === toxic);
    const [stub] = this.#stubs.splice(index, 1);
    const before = this.#stubs[index - 1];
    if (before !== undefined) before.next = stub!.next;
    stub!.leave();
    if (toxic.kind.closesWhenRemoved === true) this.close();
  }

  /** Closes the link. Data already written to the target is still delivered. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#wakeForwarder();
    this.end(this.target);
  }

  /**
   * Sends a chunk through the chain of faults that starts at `stub`, or straight to the target socket if there is none.
   */
  async pass(chunk: Chunk, stub: ToxicStub | undefined): Promise<void> {
    if (this.#isClosed || this.target.destroyed) return;
    if (stub !== undefined) return stub.pass(chunk);
    if (!this.target.write(chunk.data)) await new Promise<void>((resolve) => (this.#onTargetDrained = resolve));
  }

  get #capacity(): number {
    return Math.max(1, ...this.#stubs.map(({ toxic }) => toxic.kind.capacity ?? 1));
  }

  async #forwardChunks(source: Socket): Promise<void> {
    while (!this.#isClosed) {
      const chunk = this.#queuedChunks.shift();
      if (this.#queuedChunks.length < this.#capacity) source.resume();
      if (chunk !== undefined) await this.pass(chunk, this.#stubs[0]);
      else if (!this.#hasSourceEnded) await new Promise<void>((resolve) => (this.#wakeForwarder = resolve));
      else {
        for (let stub = this.#stubs[0]; stub !== undefined; stub = stub.next) await stub.end();
        this.close();
      }
    }
  }
}

/** The state of one fault (toxic) on one direction of a connection. The class name comes from Toxiproxy. */
class ToxicStub implements ToxicStream {
  readonly state: Record<string, number> = {};
  /** The next fault in the chain. A removed fault keeps this reference, to forward the data that it still holds. */
  next: ToxicStub | undefined;
  #isEffective = false;
  #sleepAbortController = new AbortController();

  constructor(
    readonly toxic: Toxic,
    private readonly link: Link,
  ) {}

  /** Activates the toxic on this connection with probability `toxicity`. */
  begin(): void {
    this.#sleepAbortController.abort();
    this.#sleepAbortController = new AbortController();
    this.#isEffective = Math.random() < this.toxic.toxicity;
    if (this.#isEffective) void this.toxic.kind.watch?.(this, this.toxic.attributes);
  }

  leave(): void {
    this.#isEffective = false;
    this.#sleepAbortController.abort();
  }

  pass(chunk: Chunk): Promise<void> {
    return this.#isEffective ? this.toxic.kind.pass(this, chunk, this.toxic.attributes) : this.write(chunk);
  }

  async end(): Promise<void> {
    if (this.#isEffective) await this.toxic.kind.end?.(this, this.toxic.attributes);
  }

  write(chunk: Chunk): Promise<void> {
    return this.link.pass(chunk, this.next);
  }

  async sleep(ms: number): Promise<boolean> {
    const { signal } = this.#sleepAbortController;
    if (ms <= 0) return !signal.aborted;
    return sleep(ms, true, { signal, ref: false }).catch(() => false);
  }

  close(): void {
    this.link.close();
  }
}
