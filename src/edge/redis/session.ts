/** What a connection has said of itself, and what its commands work with. */
import type { Level } from '../../core/level.js';
import type { Receipt } from '../../core/receipt.js';
import { NO_AUTH } from './failures.js';
import type { KeyNews } from './news/key-news.js';
import type { Subscriptions } from './news/subscriptions.js';
import type { Tracking } from './news/tracking.js';
import { Failure, type Protocol, type RespReply } from './resp/reply.js';
import type { KeyTurns, KeyStore } from './store/key-turns.js';
import type { Transaction } from './transaction.js';

/** A client of the SDK with the rights of one user, kept until it is let go. */
export interface UserEntry {
  readonly store: KeyStore;
  readonly turns: KeyTurns;
  readonly news: KeyNews;
  /** Name of the user; undefined: nobody in particular. */
  readonly user: string | undefined;
  leave(): void;
}

export class RedisSession {
  protocol: Protocol = 2;
  name = '';
  library = '';
  libraryVersion = '';
  /** Level of the session's commands that read or write; undefined: as the door was started. */
  level: Level | undefined;
  /** Receipt of the last answer that came from the cluster. */
  receipt: Receipt | undefined;
  lastWrite: Receipt | undefined;
  /** `skip`: neither the command that says so nor the next one is answered. */
  replies: 'on' | 'off' | 'skip' | 'skipNext' = 'on';
  /** What was said since MULTI, until EXEC. */
  transaction: Transaction | undefined;
  /** No more is taken once everything was answered. */
  isEnding = false;
  /** Says something that it has not asked for just now, behind the answers to what it has asked before. */
  tell: (reply: RespReply) => void = () => undefined;
  subscriptions: Subscriptions | undefined;
  /** Is there while the client is told what it is to forget. */
  tracking: Tracking | undefined;
  #unsubscribe: (() => void) | undefined;
  #untrack: (() => void) | undefined;
  /** undefined: it has to say who it is. */
  #entry: UserEntry | undefined;

  constructor(
    readonly id: number,
    readonly address: string,
    readonly sinceMs: number,
  ) {}

  get isIn(): boolean {
    return this.#entry !== undefined;
  }

  get user(): string | undefined {
    return this.#entry?.user;
  }

  get store(): KeyStore {
    return this.#entered.store;
  }

  get turns(): KeyTurns {
    return this.#entered.turns;
  }

  /** Resolves once it is told of every change. */
  get hearing(): Promise<void> {
    return this.#entered.news.begun;
  }

  subscribe(subscriptions: Subscriptions): void {
    this.#unsubscribe = this.#entered.news.listen({
      changed: (changes) => subscriptions.changed(changes),
      missed: () => this.#disconnect('some changes were missed. Subscribe again and reread the keys'),
      failed: ({ message }) => this.#disconnect(message),
    });
    this.subscriptions = subscriptions;
  }

  unsubscribe(): void {
    this.#unsubscribe?.();
    this.#unsubscribe = this.subscriptions = undefined;
  }

  track(tracking: Tracking): void {
    this.untrack();
    this.#untrack = this.#entered.news.listen({
      changed: (changes) => tracking.changed(changes),
      missed: () => tracking.missed(),
      failed: ({ message }) => this.#disconnect(message),
    });
    this.tracking = tracking;
  }

  untrack(): void {
    this.#untrack?.();
    this.#untrack = this.tracking = undefined;
  }

  /** Whoever becomes somebody else hears no more of what it was told before. */
  enter(entry: UserEntry | undefined): void {
    this.unsubscribe();
    this.untrack();
    this.#entry?.leave();
    this.#entry = entry;
  }

  /** Makes the session what it was when the connection began. */
  reset(entry: UserEntry | undefined): void {
    this.enter(entry);
    this.protocol = 2;
    this.name = '';
    this.level = undefined;
    this.replies = 'on';
    this.transaction = undefined;
  }

  /** Redis clients assume that they miss no notification while the connection is open, so a gap must close it. */
  #disconnect(reason: string): void {
    this.tracking?.missed();
    this.unsubscribe();
    this.untrack();
    this.tell(new Failure(`ERR Notifications stopped: ${reason}`));
    this.isEnding = true;
  }

  get #entered(): UserEntry {
    if (this.#entry === undefined) throw NO_AUTH;
    return this.#entry;
  }
}
