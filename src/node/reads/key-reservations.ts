/**
 * Lets the clients that update a contended key take turns in arrival order, so that the nearest one does not win every
 * compare-and-set. A reservation is advisory: it only delays the start of other reserving reads, and never a write.
 */
import type { Reply } from '../../core/requests/request.js';
import { RESERVATION_MS } from '../../core/requests/reservation.js';
import type { Clock, Timer } from '../../ports/clock.js';
import type { PendingRequest } from '../requests/pending-request.js';
import type { CommittedWrite } from './answer-read-from-write.js';
import { WriteObservers } from './write-observers.js';

/**
 * Reads per reservation. The holder can still lose to writes that other clients prepared before it reserved the key.
 */
const READS_MAX = 3;
/** Further keys are read without a reservation. Waiting reads count against the node's limit on in-flight requests. */
const KEYS_MAX = 10_000;
/** The share of a read's timeout that it may spend waiting. The read then runs without a reservation. */
const WAIT_SHARE = 0.85;

/** Starts a read. `after` is the write that ended the previous reservation, if one did. */
type StartRead = (after?: CommittedWrite) => void;

interface Waiter {
  readonly read: StartRead;
  readonly timer: Timer;
}

interface ReservedKey {
  readonly holder: string;
  readonly reads: number;
  readonly expiry: Timer;
  /** By client, in arrival order. */
  readonly waiters: Map<string, Waiter>;
}

export class KeyReservations {
  readonly #keys = new Map<string, ReservedKey>();
  readonly #observers: WriteObservers;

  constructor(private readonly clock: Clock) {
    this.#observers = new WriteObservers(clock);
  }

  /** Performs the reservation action of a read, and calls `read` when the read may start. */
  admit(pending: PendingRequest, read: StartRead): void {
    const { key, request } = pending;
    const { client, action } = request.reservation!;
    if (action === 'observe') return this.#observers.add(pending, read);
    if (action === 'acquire') return this.#acquire(key, client, request.timeoutMs * WAIT_SHARE, read);
    this.#release(key, client);
    read();
  }

  /**
   * Ends a client's reservation when its write has succeeded, and marks the reply if other clients want the key. For a
   * write with an idempotency key, the next client therefore starts while the outcome is still being recorded.
   */
  answered(pending: PendingRequest, reply: Reply): Reply {
    const { key, kind, reservation } = pending.request;
    if (reservation === undefined || kind !== 'mutate') return reply;
    if (reply.kind === 'mutated') this.#release(key, reservation.client, { startedMs: pending.startedMs, reply });
    const marked: Reply = reply.kind === 'mutated' && this.#keys.has(key) ? { ...reply, contended: true } : reply;
    this.#observers.notify(pending, marked);
    return marked;
  }

  /** Drops the reservations of the matching keys, and starts their waiting reads and all observers. */
  clear(matches: (key: string) => boolean = () => true): void {
    this.#observers.clear();
    for (const key of [...this.#keys.keys()].filter(matches)) this.#drop(key);
  }

  #acquire(key: string, client: string, waitMs: number, read: StartRead): void {
    const reserved = this.#keys.get(key);
    if (reserved === undefined) {
      if (this.#keys.size < KEYS_MAX) this.#grant(key, client, 1, new Map());
      return read();
    }
    const { holder, reads, waiters } = reserved;
    if (holder === client && reads < READS_MAX) {
      this.#grant(key, client, reads + 1, waiters);
      return read();
    }
    stopWaiting(waiters, client);
    waiters.set(client, { read, timer: this.clock.setTimer(waitMs, () => stopWaiting(waiters, client)) });
    if (holder === client) this.#grantNext(key, waiters);
  }

  #release(key: string, client: string, after?: CommittedWrite): void {
    const reserved = this.#keys.get(key);
    if (reserved === undefined) return;
    if (reserved.holder === client) this.#grantNext(key, reserved.waiters, after);
    else stopWaiting(reserved.waiters, client);
  }

  #grantNext(key: string, waiters: Map<string, Waiter>, after?: CommittedWrite): void {
    const [next] = waiters.keys();
    if (next === undefined) return this.#drop(key);
    this.#grant(key, next, 1, waiters);
    stopWaiting(waiters, next, after);
  }

  #grant(key: string, holder: string, reads: number, waiters: Map<string, Waiter>): void {
    this.#keys.get(key)?.expiry.cancel();
    // An expiry drops the whole queue, so that many vanished clients cost no more time than one.
    const expiry = this.clock.setTimer(RESERVATION_MS, () => this.#drop(key));
    this.#keys.set(key, { holder, reads, expiry, waiters });
  }

  #drop(key: string): void {
    const { expiry, waiters } = this.#keys.get(key)!;
    expiry.cancel();
    this.#keys.delete(key);
    for (const client of waiters.keys()) stopWaiting(waiters, client);
  }
}

/** Starts the client's waiting read, if it has one. */
function stopWaiting(waiters: Map<string, Waiter>, client: string, after?: CommittedWrite): void {
  const waiter = waiters.get(client);
  waiters.delete(client);
  waiter?.timer.cancel();
  waiter?.read(after);
}
