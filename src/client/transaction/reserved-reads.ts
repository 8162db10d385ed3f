/**
 * Reads keys for one `client.transaction` call. A contended key is reserved first: in this client's queue, and then on
 * the node, as `update` does. Keys are reserved one at a time in ascending order, which prevents deadlock. Reservations
 * only avoid conflicts; correctness rests on the checks of the commit.
 */
import { RESERVATION_MS, type Reservation } from '../../core/reservation.js';
import { pause } from '../calls/aborts.js';
import { readEncoded, type Snapshot, type UpdateContext } from '../update/key-requests.js';
import { hasCode } from '../update/update-errors.js';
import type { ContendedKeys } from './contended-keys.js';

/** The share of its remaining time that a transaction waits in this client's queue. It then proceeds out of order. */
const WAIT_SHARE = 0.8;

export interface ReadContext extends Pick<UpdateContext, 'clock' | 'random' | 'dispatch'> {
  readonly contended: ContendedKeys;
}

export class ReservedReads {
  /** The keys that are reserved or awaited, in ascending order. */
  readonly #keys: string[] = [];
  /** The reads that reserved keys for the current attempt. */
  readonly #reads = new Map<string, Promise<Snapshot>>();
  readonly #cleanUps: (() => void)[] = [];
  #lastReserved: Promise<unknown> = Promise.resolve();
  #isReleased = false;

  constructor(
    private readonly context: ReadContext,
    private readonly deadlineMs: number,
    private readonly signal: AbortSignal | undefined,
  ) {}

  has(key: string): boolean {
    return this.#keys.includes(key);
  }

  read(key: string): Promise<Snapshot> {
    const mayReserve = this.context.contended.has(key) && key > (this.#keys.at(-1) ?? '');
    return this.#reads.get(key) ?? (mayReserve ? this.#reserve(key) : this.#get(key));
  }

  /** Reserves keys before any other read. Never rejects: `read` reports a key's error. */
  async reserveAll(keys: readonly string[]): Promise<void> {
    await Promise.allSettled(keys.toSorted().map((key) => this.#reserve(key)));
  }

  /** Prepares another attempt under the same reservations. */
  forgetValues(): void {
    this.#reads.clear();
  }

  release(): void {
    this.#isReleased = true;
    for (const cleanUp of this.#cleanUps.splice(0)) cleanUp();
  }

  #reserve(key: string): Promise<Snapshot> {
    const read = this.#lastReserved.then(() => this.#queueAndRead(key));
    this.#lastReserved = read.catch(() => undefined);
    this.#keys.push(key);
    this.#reads.set(key, read);
    return read;
  }

  async #queueAndRead(key: string): Promise<Snapshot> {
    const { clock, contended } = this.context;
    let leave!: () => void;
    const started = new Promise<void>((start) => {
      leave = contended.enqueue(key, start);
      this.#onRelease(leave);
      this.#onRelease(start);
    });
    await pause(clock, Math.max(0, this.deadlineMs - clock.monotonicMs()) * WAIT_SHARE, undefined, started);
    const read = await this.#getReserved(key);
    // A slow function must not block the transactions behind it, for which it may even be waiting.
    const expiry = clock.setTimer(RESERVATION_MS, leave);
    this.#onRelease(() => expiry.cancel());
    return read;
  }

  async #getReserved(key: string): Promise<Snapshot> {
    const { dispatch, random } = this.context;
    if (this.#isReleased || !dispatch.canReserve) return this.#get(key);
    const client = random.hex64();
    let isDenied = false;
    this.#onRelease(() => {
      if (!isDenied) dispatch.advise(key, { client, action: 'release' });
    });
    try {
      return await this.#get(key, { client, action: 'acquire' });
    } catch (error) {
      // Only a user who may write a key may reserve it.
      isDenied = hasCode(error, 'PERMISSION_DENIED');
      if (isDenied) return this.#get(key);
      throw error;
    }
  }

  #onRelease(cleanUp: () => void): void {
    if (this.#isReleased) cleanUp();
    else this.#cleanUps.push(cleanUp);
  }

  #get(key: string, reservation?: Reservation): Promise<Snapshot> {
    const options = { level: 'QUORUM', signal: this.signal } as const;
    return readEncoded(this.context.dispatch, key, options, this.deadlineMs, reservation);
  }
}
