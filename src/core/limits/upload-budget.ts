/**
 * Bounds the memory of requests that are still arriving at a server, and shares it between senders. A large request
 * reserves memory as its bytes arrive, so announcing a size takes nothing from others. A request that does not fit
 * waits, and flow control keeps its bytes at the sender.
 */
import { definiteError, explain, type ErrorDetails, type Explanation } from '../errors.js';
import { mayTakeMore } from './fair-share.js';

/** The limit on reserved bytes at a memory scale of 1. Waiting uploads may buffer as much again. */
const UPLOAD_BYTES_MAX = 128 * 1024 * 1024;
/** The most that Node.js buffers for a paused HTTP/2 stream or socket: a window or a read, plus its high-water mark. */
const WAITING_BYTES = 128 * 1024;
/** This many uploads of a connection may always wait, because a refusal would close one of the SDK's two streams. */
const WAITERS_PER_CONNECTION_MIN = 2;
/** How often the progress of uploads is checked while others wait. */
const CHECK_INTERVAL_MS = 2_000;
/** An upload is slow if it would need more intervals than this. */
const INTERVALS_MAX = 5;

const BUDGET_FULL = overloaded(
  explain(
    'The server is receiving too many large requests at once, so it did not read this one',
    'Nothing was done',
    'Retry later, with fewer requests at a time.',
  ),
);
const TOO_SLOW = overloaded(
  explain(
    'This request arrived too slowly while others were waiting for its memory',
    'Nothing was done',
    'Retry later.',
  ),
);

/** The part of a clock that the budget uses. */
interface Timers {
  setTimer(delayMs: number, run: () => void): { cancel(): void };
  defer(run: () => void): void;
}

interface UploadEvents {
  /** Returns the authenticated user who is sending. Without one, the uploads of a host have one share. */
  user?(): string | undefined;
  /** Called when a reservation that had to wait is granted. */
  granted(): void;
  /** Called when the upload has lost its reservation or its place in the queue. The caller must drop its bytes. */
  refused(error: ErrorDetails): void;
}

/** The reservation of one request, or of a stream's current request. */
export interface Upload {
  /**
   * Reserves at least `bytes` for a request that needs at most `sizeBytes` (default: `bytes`). If this returns false,
   * the caller must stop reading until `granted` or `refused`, which are never called from within this method.
   */
  reserve(bytes: number, sizeBytes?: number): boolean;
  /** Records progress, which protects the upload from being cancelled as slow. */
  received(bytes: number): void;
  /** Marks the request as complete. It keeps its reservation, and can no longer be cancelled. */
  complete(): void;
  /** Frees the reservation, and leaves the queue. The upload can then be used for another request. */
  release(): void;
}

interface UploadState {
  readonly connection: string;
  readonly events: UploadEvents;
  /** The user, or else the host. It is fixed while the upload holds or awaits a reservation. */
  sender: string;
  /** The most that the request will need. */
  sizeBytes: number;
  reservedBytes: number;
  /** The size of the reservation that the upload waits for. */
  wantedBytes: number;
  /** The bytes received since the last check. Infinity until the upload has been read for a whole interval. */
  recentBytes: number;
  isComplete: boolean;
}

export class UploadBudget {
  readonly #timers: Timers;
  readonly #bytesMax: number;
  /** The uploads with a reservation, and those that wait for one or for a larger one. Both are oldest first. */
  readonly #holders = new Set<UploadState>();
  readonly #waiters = new Set<UploadState>();
  readonly #reserved = new Tally();
  /** The reservations that are not waiting to grow. */
  readonly #active = new Tally();
  readonly #waiting = new Tally();
  /** The one upload that may grow beyond the budget, so that incomplete uploads cannot deadlock. */
  #exempt: UploadState | undefined;
  /** Set while uploads wait. */
  #checkTimer: { cancel(): void } | undefined;

  constructor(timers: Timers, memoryScale = 1) {
    this.#timers = timers;
    this.#bytesMax = UPLOAD_BYTES_MAX * memoryScale;
  }

  get reservedBytes(): number {
    return this.#reserved.total;
  }

  get waitingCount(): number {
    return this.#waiters.size;
  }

  /** @param connection - the sender's host:port */
  open(connection: string, events: UploadEvents): Upload {
    const counts = { sizeBytes: 0, reservedBytes: 0, wantedBytes: 0, recentBytes: Infinity };
    const upload: UploadState = { connection, events, sender: '', isComplete: false, ...counts };
    return {
      reserve: (bytes, sizeBytes = bytes) => this.#reserve(upload, bytes, sizeBytes),
      received: (bytes) => void (upload.recentBytes += bytes),
      complete: () => void (upload.isComplete = true),
      release: () => void this.#reserve(upload, 0, 0),
    };
  }

  #reserve(upload: UploadState, bytes: number, sizeBytes: number): boolean {
    const { reservedBytes, wantedBytes, events, connection } = upload;
    if (reservedBytes + wantedBytes === 0) {
      if (bytes === 0) return true;
      const user = events.user?.();
      upload.sender = user === undefined ? `host ${connection.replace(/:\d+$/, '')}` : `user ${user}`;
    }
    if (bytes <= reservedBytes) {
      this.#update(upload, { sizeBytes, reservedBytes: Math.min(reservedBytes, sizeBytes), wantedBytes: 0 });
      if (sizeBytes < reservedBytes) this.#grantWaiters();
      return true;
    }
    const grantedBytes = wantedBytes === 0 ? this.#offer(upload, bytes, sizeBytes) : 0;
    this.#update(
      upload,
      grantedBytes > 0 ? { sizeBytes, reservedBytes: grantedBytes } : { sizeBytes, wantedBytes: bytes },
    );
    if (grantedBytes === 0 && wantedBytes === 0) this.#enqueue(upload);
    return grantedBytes > 0;
  }

  /**
   * Returns the reservation that an upload may have now, or 0. Whether it gets one does not depend on the size, so that
   * smaller requests cannot starve larger ones. The last request can therefore exceed the limit.
   */
  #offer(upload: UploadState, bytes: number, sizeBytes: number): number {
    // A connection's bytes count twice, so that it leaves a share for the other connections of its sender.
    const held = this.#reserved.of(upload.sender) + this.#reserved.of(upload.connection);
    const fits = mayTakeMore(held, this.reservedBytes - (this.#exempt?.reservedBytes ?? 0), this.#bytesMax);
    if (!fits && upload.reservedBytes > 0) this.#exempt ??= upload;
    if (!fits && upload !== this.#exempt) return 0;
    // If partial reservations filled the budget, requests could only complete one at a time.
    return this.reservedBytes < this.#bytesMax / 2 ? bytes : sizeBytes;
  }

  #update(upload: UploadState, changes: Partial<UploadState>): void {
    if (upload.reservedBytes === 0 || upload.wantedBytes > 0) upload.recentBytes = Infinity;
    this.#count(upload, -upload.reservedBytes);
    Object.assign(upload, changes);
    this.#count(upload, upload.reservedBytes);
    upload.isComplete &&= upload.reservedBytes > 0;
    if (upload.reservedBytes > 0) this.#holders.add(upload);
    else if (this.#holders.delete(upload) && upload === this.#exempt) this.#exempt = undefined;
    if (upload.wantedBytes === 0 && this.#waiters.delete(upload)) this.#waiting.add(upload, -1);
    if (this.#waiters.size > 0) return;
    this.#checkTimer?.cancel();
    this.#checkTimer = undefined;
  }

  #count(upload: UploadState, bytes: number): void {
    this.#reserved.add(upload, bytes);
    if (upload.wantedBytes === 0) this.#active.add(upload, bytes);
  }

  /** A full queue drops the newest upload of a sender with a longer queue, or else this one. */
  #enqueue(upload: UploadState): void {
    const waiting = this.#waiting.of(upload.connection);
    const mayWait =
      waiting < WAITERS_PER_CONNECTION_MIN || mayTakeMore(waiting, this.#waiters.size, this.#bytesMax / WAITING_BYTES);
    this.#waiters.add(upload);
    this.#waiting.add(upload, 1);
    if (this.#checkTimer === undefined) this.#scheduleCheck();
    if (mayWait) return;
    const own = this.#waiting.of(upload.sender);
    const rivals = 2 * own < this.#waiters.size ? [...this.#waiters] : [];
    const dropped = rivals.findLast(({ sender }) => this.#waiting.of(sender) > own) ?? upload;
    this.#waiters.delete(dropped);
    this.#waiting.add(dropped, -1);
    this.#timers.defer(() => {
      if (dropped.wantedBytes > 0 && !this.#waiters.has(dropped)) this.#refuse(dropped, BUDGET_FULL);
    });
  }

  #grantWaiters(
    offer = (upload: UploadState): number => this.#offer(upload, upload.wantedBytes, upload.sizeBytes),
  ): void {
    for (const upload of this.#waiters) {
      const reservedBytes = offer(upload);
      if (reservedBytes === 0) continue;
      this.#update(upload, { reservedBytes, wantedBytes: 0 });
      this.#timers.defer(() => {
        if (upload.reservedBytes > 0 && upload.wantedBytes === 0) upload.events.granted();
      });
    }
  }

  #refuse(upload: UploadState, error: ErrorDetails): void {
    this.#update(upload, { reservedBytes: 0, wantedBytes: 0 });
    // The waiting uploads may be stalled too, so they get no more than they have shown that they need.
    this.#grantWaiters((waiter) => this.#offer(waiter, waiter.wantedBytes, waiter.wantedBytes));
    upload.events.refused(error);
  }

  #scheduleCheck(): void {
    for (const upload of this.#holders) upload.recentBytes = 0;
    this.#checkTimer = this.#timers.setTimer(CHECK_INTERVAL_MS, () => {
      const uploads = [...new Set([...this.#holders, ...this.#waiters])];
      // Shares are no reason to cancel an upload while there is memory for all of them.
      if (uploads.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0) > this.#bytesMax) this.#cancelSlowUploads();
      else this.#grantWaiters(({ sizeBytes }) => sizeBytes);
      if (this.#waiters.size > 0) this.#scheduleCheck();
    });
  }

  /** Cancels the slow uploads that are in the way of waiting ones: the largest sender's first, and its slowest first. */
  #cancelSlowUploads(): void {
    const intervalsOf = ({ sizeBytes, recentBytes }: UploadState): number => sizeBytes / (recentBytes + 1);
    const heldBy = ({ sender }: UploadState): number => this.#reserved.of(sender);
    const slow = [...this.#holders]
      .filter((upload) => !upload.isComplete && upload.wantedBytes === 0 && intervalsOf(upload) > INTERVALS_MAX)
      .sort((a, b) => heldBy(b) - heldBy(a) || intervalsOf(b) - intervalsOf(a));
    for (const upload of slow) {
      const isBlocked = (waiter: UploadState): boolean =>
        this.#active.of(waiter.connection) === 0 &&
        (heldBy(waiter) <= heldBy(upload) || (upload === this.#exempt && this.#active.of(waiter.sender) === 0));
      if (upload.reservedBytes > 0 && [...this.#waiters].some(isBlocked)) this.#refuse(upload, TOO_SLOW);
    }
  }
}

/** A sum over uploads, in total and for each sender and connection. */
class Tally {
  total = 0;
  readonly #sums = new Map<string, number>();

  of(senderOrConnection: string): number {
    return this.#sums.get(senderOrConnection) ?? 0;
  }

  add({ sender, connection }: UploadState, amount: number): void {
    this.total += amount;
    for (const key of [sender, connection])
      if (this.of(key) + amount === 0) this.#sums.delete(key);
      else this.#sums.set(key, this.of(key) + amount);
  }
}

function overloaded(text: Explanation): ErrorDetails {
  return { ...definiteError('OVERLOADED', text, true), retryAfterMs: 1_000 };
}
