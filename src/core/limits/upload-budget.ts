/**
 * Bounds the memory of requests that are still arriving at a server. A large request reserves its size before the
 * server reads it. A request that does not fit waits, and flow control keeps its bytes at the sender.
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
/** An upload is slow if it would need more intervals than this. A connection without a reservation waits as long. */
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
  /** Called when a reservation that had to wait is granted. */
  granted(): void;
  /** Called when the upload has lost its reservation or its place in the queue. The caller must drop its bytes. */
  refused(error: ErrorDetails): void;
}

/** The reservation of one request, or of a stream's current request. */
export interface Upload {
  /**
   * Sets the reservation to `bytes`. If this returns false, the caller must stop reading until one of the
   * {@link UploadEvents}, which are never called from within this method.
   */
  reserve(bytes: number): boolean;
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
  reservedBytes: number;
  /** The size of the reservation that the upload waits for. */
  wantedBytes: number;
  /** The bytes received since the last check. Infinity until a check has started a whole interval. */
  recentBytes: number;
  /** The checks at which the upload was waiting while its connection had no other reservation. */
  starvedChecks: number;
  isComplete: boolean;
}

export class UploadBudget {
  readonly #timers: Timers;
  readonly #bytesMax: number;
  /** The uploads with a reservation, and those that wait for one or for a larger one. Both are oldest first. */
  readonly #holders = new Set<UploadState>();
  readonly #waiters = new Set<UploadState>();
  readonly #bytesByConnection = new Map<string, number>();
  readonly #waitersByConnection = new Map<string, number>();
  #reservedBytes = 0;
  /** Set while uploads wait. */
  #checkTimer: { cancel(): void } | undefined;

  constructor(timers: Timers, memoryScale = 1) {
    this.#timers = timers;
    this.#bytesMax = UPLOAD_BYTES_MAX * memoryScale;
  }

  get reservedBytes(): number {
    return this.#reservedBytes;
  }

  get waitingCount(): number {
    return this.#waiters.size;
  }

  open(connection: string, events: UploadEvents): Upload {
    const counts = { reservedBytes: 0, wantedBytes: 0, recentBytes: Infinity, starvedChecks: 0 };
    const upload: UploadState = { connection, events, isComplete: false, ...counts };
    return {
      reserve: (bytes) => this.#reserve(upload, bytes),
      received: (bytes) => void (upload.recentBytes += bytes),
      complete: () => void (upload.isComplete = true),
      release: () => void this.#reserve(upload, 0),
    };
  }

  #reserve(upload: UploadState, bytes: number): boolean {
    if (bytes <= upload.reservedBytes) {
      const isFreeing = bytes < upload.reservedBytes;
      this.#setReserved(upload, bytes);
      if (isFreeing) this.#grantWaiters();
      return true;
    }
    if (upload.wantedBytes === 0 && this.#mayGrow(upload)) {
      this.#setReserved(upload, bytes);
      return true;
    }
    if (upload.wantedBytes === 0) this.#enqueue(upload);
    upload.wantedBytes = bytes;
    return false;
  }

  /**
   * The answer does not depend on the size, so that smaller requests cannot starve larger ones. The oldest upload may
   * always grow, so that uploads of unknown length cannot deadlock. Each rule can exceed the limit by one request.
   */
  #mayGrow(upload: UploadState): boolean {
    const held = this.#bytesByConnection.get(upload.connection) ?? 0;
    return mayTakeMore(held, this.#reservedBytes, this.#bytesMax) || upload === this.#holders.values().next().value;
  }

  #setReserved(upload: UploadState, bytes: number): void {
    if (upload.wantedBytes > 0) this.#dequeue(upload);
    if (bytes === upload.reservedBytes) return;
    this.#reservedBytes += bytes - upload.reservedBytes;
    addTo(this.#bytesByConnection, upload.connection, bytes - upload.reservedBytes);
    upload.reservedBytes = bytes;
    upload.recentBytes = Infinity;
    upload.isComplete &&= bytes > 0;
    if (bytes > 0) this.#holders.add(upload);
    else this.#holders.delete(upload);
  }

  #enqueue(upload: UploadState): void {
    const waiting = this.#waitersByConnection.get(upload.connection) ?? 0;
    const mayWait =
      waiting < WAITERS_PER_CONNECTION_MIN || mayTakeMore(waiting, this.#waiters.size, this.#bytesMax / WAITING_BYTES);
    if (!mayWait)
      return this.#timers.defer(() => {
        if (upload.wantedBytes > 0 && !this.#waiters.has(upload)) this.#refuse(upload, BUDGET_FULL);
      });
    upload.starvedChecks = 0;
    this.#waiters.add(upload);
    addTo(this.#waitersByConnection, upload.connection, 1);
    if (this.#checkTimer === undefined) this.#scheduleCheck();
  }

  #dequeue(upload: UploadState): void {
    upload.wantedBytes = 0;
    if (this.#waiters.delete(upload)) addTo(this.#waitersByConnection, upload.connection, -1);
    if (this.#waiters.size > 0) return;
    this.#checkTimer?.cancel();
    this.#checkTimer = undefined;
  }

  #grantWaiters(): void {
    for (const upload of this.#waiters) {
      if (!this.#mayGrow(upload)) continue;
      this.#setReserved(upload, upload.wantedBytes);
      this.#timers.defer(() => {
        if (upload.reservedBytes > 0 && upload.wantedBytes === 0) upload.events.granted();
      });
    }
  }

  #refuse(upload: UploadState, error: ErrorDetails): void {
    this.#reserve(upload, 0);
    upload.events.refused(error);
  }

  #scheduleCheck(): void {
    for (const upload of this.#holders) upload.recentBytes = 0;
    this.#checkTimer = this.#timers.setTimer(CHECK_INTERVAL_MS, () => {
      this.#cancelSlowUploads();
      for (const upload of this.#starvedWaiters())
        if ((upload.starvedChecks += 1) >= INTERVALS_MAX && upload.wantedBytes > 0) this.#refuse(upload, BUDGET_FULL);
      if (this.#waiters.size > 0) this.#scheduleCheck();
    });
  }

  /** Cancels slow uploads, the slowest first, until each waiting connection has a reservation. */
  #cancelSlowUploads(): void {
    const intervalsOf = ({ reservedBytes, recentBytes }: UploadState): number => reservedBytes / (recentBytes + 1);
    const slow = [...this.#holders]
      .filter((upload) => !upload.isComplete && upload.wantedBytes === 0 && intervalsOf(upload) > INTERVALS_MAX)
      .sort((a, b) => intervalsOf(b) - intervalsOf(a));
    for (const upload of slow) if (this.#starvedWaiters().length > 0) this.#refuse(upload, TOO_SLOW);
  }

  /** Returns the waiting uploads whose connection has no other reservation. */
  #starvedWaiters(): UploadState[] {
    return [...this.#waiters].filter(
      ({ connection, reservedBytes }) => (this.#bytesByConnection.get(connection) ?? 0) === reservedBytes,
    );
  }
}

function addTo(counts: Map<string, number>, connection: string, amount: number): void {
  const sum = (counts.get(connection) ?? 0) + amount;
  if (sum === 0) counts.delete(connection);
  else counts.set(connection, sum);
}

function overloaded(text: Explanation): ErrorDetails {
  return { ...definiteError('OVERLOADED', text, true), retryAfterMs: 1_000 };
}
