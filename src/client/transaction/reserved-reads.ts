/**
 * Reads keys for one `client.transaction` call. A contended key is reserved first: in this client's queue, and then on
 * the node, as `update` does. Keys are reserved one at a time in ascending order, which prevents deadlock. Reservations
 * only avoid conflicts; correctness rests on the checks of the commit.
 */
import { RESERVATION_MS, type Reservation } from '../../core/requests/reservation.js';
import type { Steps } from '../call.js';
import { pause } from '../calls/aborts.js';
import { readEncoded, type EncodedReadResult, type UpdateContext } from '../update/key-requests.js';
import { hasCode } from '../update/update-errors.js';
import { CONTENDED_LATENCY_MS, timeReserveMs } from '../../core/limits/time-reserve.js';
import type { ContendedKeys } from './contended-keys.js';

interface ReservedReadOptions {
  readonly timeoutMs: number;
  readonly deadlineMs: number;
  readonly steps: Steps;
  readonly signal: AbortSignal | undefined;
  /** Whether the transaction may leave a queue early, at the risk of another conflict. */
  readonly mayRunEarly: boolean;
}

export interface ReadContext extends Pick<UpdateContext, 'clock' | 'random' | 'dispatch'> {
  readonly contended: ContendedKeys;
}

export class ReservedReads {
  /** Whether the transaction has queued for a key. */
  hasQueued = false;
  /** Whether every read so far was linearizable. */
  areLinearizable = true;
  fastestMs: number | undefined;
  /** The keys that are reserved or awaited, in ascending order. */
  readonly #reservedKeys: string[] = [];
  /** The reads that reserved keys for the current attempt. */
  readonly #reads = new Map<string, Promise<EncodedReadResult>>();
  readonly #cleanUps: (() => void)[] = [];
  #lastReserved: Promise<unknown> = Promise.resolve();
  #isReleased = false;
  #hasLeftQueue = false;

  constructor(
    private readonly context: ReadContext,
    private readonly terms: ReservedReadOptions,
  ) {}

  has(key: string): boolean {
    return !this.#isReleased && !this.#hasLeftQueue && this.#reservedKeys.includes(key);
  }

  read(key: string): Promise<EncodedReadResult> {
    const mayReserve = this.context.contended.has(key) && key > (this.#reservedKeys.at(-1) ?? '');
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

  #reserve(key: string): Promise<EncodedReadResult> {
    const read = this.#lastReserved.then(() => this.#queueAndRead(key));
    this.#lastReserved = read.catch(() => undefined);
    this.hasQueued = true;
    this.#reservedKeys.push(key);
    this.#reads.set(key, read);
    return read;
  }

  async #queueAndRead(key: string): Promise<EncodedReadResult> {
    const { clock, contended } = this.context;
    const { timeoutMs, deadlineMs, mayRunEarly } = this.terms;
    const reserveMs = timeReserveMs(timeoutMs, CONTENDED_LATENCY_MS);
    let leave!: () => void;
    let turn: string | undefined;
    const started = new Promise<void>((resolve) => {
      const start = (granted: string): void => {
        turn = granted;
        resolve();
      };
      leave = contended.enqueue(key, { mayRunEarly, start });
      this.#onRelease(leave);
      this.#onRelease(resolve);
    });
    await pause(clock, Math.max(0, deadlineMs - reserveMs - clock.monotonicMs()), undefined, started);
    if (turn !== 'exclusive') {
      // Read without a reservation. Even if too little time remains to commit writes, a read-only transaction can still
      // succeed.
      this.#hasLeftQueue = true;
      leave();
      return this.#get(key);
    }
    // Reserve the key on the node only if there is ample time, because waiting for the reservation may use more than
    // half of the remaining time.
    const hasTime = deadlineMs - clock.monotonicMs() > 2 * reserveMs;
    const read = await (hasTime ? this.#getReserved(key) : this.#get(key));
    // Leave the key's queue after a time limit. Otherwise a slow callback would block later transactions, or deadlock
    // if it awaits one of them.
    const expiry = clock.setTimer(RESERVATION_MS, leave);
    this.#onRelease(() => expiry.cancel());
    return read;
  }

  async #getReserved(key: string): Promise<EncodedReadResult> {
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

  async #get(key: string, reservation?: Reservation): Promise<EncodedReadResult> {
    const { clock, dispatch } = this.context;
    const { signal } = this.terms;
    const startedMs = clock.monotonicMs();
    const read = await readEncoded(dispatch, key, { level: 'QUORUM', signal }, this.terms, reservation);
    this.fastestMs = Math.min(this.fastestMs ?? Infinity, clock.monotonicMs() - startedMs);
    this.areLinearizable &&= read.receipt.guarantee === 'linearizable';
    return read;
  }
}
