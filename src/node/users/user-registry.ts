/**
 * This node's copy of the user list, which is stored under a reserved key and changed by compare-and-set. Heartbeats
 * carry the list's epoch, and a node that is behind reloads it with a quorum read, so changes spread within a second. A
 * node that cannot reach a majority keeps using its copy.
 */
import type { ErrorDetails } from '../../core/errors.js';
import {
  ALL_RIGHTS,
  INITIAL_USER_SNAPSHOT,
  formatUserSnapshot,
  NO_USERS,
  parseUserSnapshot,
  ROOT,
  sameToken,
  USERS_KEY,
  type Grants,
  type Right,
  type Users,
  type UserSnapshot,
} from '../../core/access/permissions.js';
import { makeOperation, type Expectation } from '../../core/register/operation.js';
import { executeNewWrite, type MintId } from '../../core/requests/new-write.js';
import { internalWriteRequest } from '../requests/internal-write.js';
import { NO_VERSION, sameVersion, type Version } from '../../core/register/version.js';
import type { GetRequest, Reply, ValueReply } from '../../core/requests/request.js';
import type {
  Access,
  Identity,
  PresentedCredentials,
  UserChange,
  UserListVersion,
  UserService,
} from '../../ports/access.js';
import type { Clock, Timer } from '../../ports/clock.js';
import type { Kv } from '../../ports/kv.js';
import type { Log } from '../../ports/log.js';
import { applyUserChange } from './apply-user-change.js';
import * as refusals from './auth-errors.js';

/** Retry interval for the first load of the user list. Ordinary clients are rejected until it succeeds. */
const FIRST_LOAD_RETRY_MS = 50;
/** How often the node checks its copy of the user list with a quorum read. */
const RELOAD_PERIOD_MS = 2_000;
/**
 * How often the user list is reloaded while authentication is off. Polling is still needed, because the node that adds
 * the first user may crash before announcing it.
 */
const NO_AUTH_RELOAD_PERIOD_MS = 30_000;
const TIMEOUT_MS = 1_000;
const TRIES_MAX = 5;

export interface UserRegistryDeps {
  /** Executes internal requests, which may access reserved keys. */
  readonly own: Kv;
  readonly mint: MintId;
  readonly tokens: Tokens;
  /** Hash of the built-in root user's token. */
  readonly root: string;
  /** Whether every client has full access until the first user is added. Otherwise only root has. */
  readonly isInsecure: boolean;
  /** The serialized user list saved before the last restart, if any. */
  readonly known: string | undefined;
  /** Saves the serialized user list for the next start. */
  readonly keep: (snapshot: string) => void;
  /** Called when the user list changes. */
  readonly changed: () => void;
  readonly clock: Clock;
  readonly log: Log;
}

interface Tokens {
  readonly make: () => string;
  readonly hash: (token: string) => string;
}

type ChangeCallback = (error: ErrorDetails | null, token?: string) => void;

export class UserRegistry implements Access, UserService, UserListVersion {
  confirmedAtMs = 0;
  /** The user list and its epoch. Undefined until first loaded. */
  #snapshot: UserSnapshot | undefined;
  #version: Version = NO_VERSION;
  readonly #deps: UserRegistryDeps;
  #timer: Timer | undefined;
  #isReloading = false;
  /** The error of the last quorum read of the user list, if it failed. */
  #reloadError: ErrorDetails | null = null;
  #isStopped = false;

  constructor(deps: UserRegistryDeps) {
    this.#deps = deps;
    this.#snapshot = deps.known === undefined ? undefined : parseUserSnapshot(deps.known);
  }

  start(): void {
    this.#reload();
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  /** The current user list. Every change creates a new object, so callers can compare by identity. */
  get snapshot(): UserSnapshot | undefined {
    return this.#snapshot;
  }

  get users(): Users {
    return this.#snapshot?.users ?? NO_USERS;
  }

  get isOpen(): boolean {
    return this.#snapshot !== undefined && this.#snapshot.users === undefined && this.#deps.isInsecure;
  }

  get isKnown(): boolean {
    return this.#snapshot !== undefined;
  }

  get epoch(): number {
    return this.#snapshot?.epoch ?? 0;
  }

  heard(epoch: number): void {
    if (epoch > this.epoch) this.#reload();
  }

  identify({ token, certificate }: PresentedCredentials): Identity | ErrorDetails {
    const end = token?.indexOf(':') ?? -1;
    const name = token === undefined ? (certificate ?? '') : token.slice(0, Math.max(0, end));
    const who = new CachedIdentity(this, name, token === undefined ? undefined : this.#deps.tokens.hash(token));
    return who.grants === undefined && this.isKnown ? refusals.unknownUser(name, token !== undefined) : who;
  }

  refusal({ name, grants }: Identity, right: Right, prefix: string): ErrorDetails | undefined {
    if (grants !== undefined)
      return refusals.permissionError(grants, name, right, prefix, this.#unconfirmedDurationText);
    return this.isKnown ? refusals.unknownUser(name, false) : refusals.usersNotLoaded(this.#reloadError?.missing);
  }

  /** Returns the user's permissions if authenticated. `token` is a hash, or undefined for a client certificate. */
  grantsOf(name: string, token: string | undefined): Grants | undefined {
    if (this.isOpen) return ALL_RIGHTS;
    const user = this.users.get(name);
    const expected = name === ROOT ? this.#deps.root : (user?.token ?? this.#deps.root);
    if (token !== undefined && !sameToken(token, expected)) return undefined;
    return name === ROOT ? ALL_RIGHTS : user;
  }

  confirm(done: () => void): void {
    this.#read(this.#version, () => done());
  }

  changeUser(change: UserChange, done: ChangeCallback): void {
    if (change.action === 'open' && !this.#deps.isInsecure)
      return done(
        refusals.invalidUserChange('only nodes that were started with --insecure can turn authentication off'),
      );
    this.#change(change, done, TRIES_MAX);
  }

  /** How long the user list has been unconfirmed, as text for an error. Undefined if it is confirmed. */
  get #unconfirmedDurationText(): string | undefined {
    if (this.#reloadError === null) return undefined;
    if (this.confirmedAtMs === 0) return 'since before the node started';
    return `for ${Math.round((this.#nowMs - this.confirmedAtMs) / 1_000)} s`;
  }

  get #nowMs(): number {
    return this.#deps.clock.physicalMicros() / 1_000;
  }

  get #reloadDelayMs(): number {
    if (this.#snapshot === undefined) return FIRST_LOAD_RETRY_MS;
    return this.#snapshot.users === undefined ? NO_AUTH_RELOAD_PERIOD_MS : RELOAD_PERIOD_MS;
  }

  /** Reloads the user list, unless a reload is in flight, and schedules the next reload. */
  #reload(): void {
    if (this.#isReloading || this.#isStopped) return;
    this.#isReloading = true;
    this.#timer?.cancel();
    this.#read(this.#version, (error) => {
      this.#isReloading = false;
      this.#reloadError = error;
      if (!this.#isStopped) this.#timer = this.#deps.clock.setTimer(this.#reloadDelayMs, () => this.#reload());
    });
  }

  #read(known: Version, done: (error: ErrorDetails | null) => void): void {
    const ask = { kind: 'get', key: USERS_KEY, level: 'QUORUM', allowStale: false, timeoutMs: TIMEOUT_MS } as const;
    const request: GetRequest = sameVersion(known, NO_VERSION) ? ask : { ...ask, known };
    const before = this.#snapshot;
    this.#deps.own.execute(request, (reply) => {
      if (reply.kind === 'error') return done(reply.error);
      // A policy that favours availability lets a minority of replicas serve the read. Reject such a result, because it
      // may be stale.
      if (reply.kind !== 'value' || reply.receipt.degraded) return done(refusals.userListUnavailable());
      this.confirmedAtMs = this.#nowMs;
      // Ignore the reply if the local user list changed during the read, because the local list may be newer.
      if (before === this.#snapshot) this.#applyReadReply(reply);
      done(null);
    });
  }

  #applyReadReply({ value, version, unchanged }: ValueReply): void {
    if (unchanged !== undefined) return;
    if (value === null) {
      if (this.#snapshot === undefined) this.#adoptSnapshot(INITIAL_USER_SNAPSHOT, version);
      return;
    }
    const snapshot = parseUserSnapshot(new TextDecoder().decode(value));
    if (snapshot === undefined) this.#deps.log.error({}, 'The stored user list cannot be parsed');
    else if (!sameVersion(version, this.#version)) this.#adoptSnapshot(snapshot, version);
  }

  #adoptSnapshot(snapshot: UserSnapshot, version: Version): void {
    this.#snapshot = snapshot;
    this.#version = version;
    this.#deps.keep(formatUserSnapshot(snapshot));
    this.#deps.changed();
  }

  /** Applies a change with a quorum read and a compare-and-set, so that concurrent changes are not lost. */
  #change(change: UserChange, done: ChangeCallback, triesLeft: number): void {
    this.#read(NO_VERSION, (error) => {
      if (error !== null) return done(error);
      const isNew = change.action === 'add' || change.action === 'rotate';
      const token = isNew ? `${change.name}:${this.#deps.tokens.make()}` : undefined;
      const { epoch, users: before } = this.#snapshot ?? INITIAL_USER_SNAPSHOT;
      const users = applyUserChange(before, change, token === undefined ? '' : this.#deps.tokens.hash(token));
      if (typeof users === 'string') return done(refusals.invalidUserChange(users));
      const snapshot = { epoch: epoch + 1, users };
      this.#write(snapshot, (reply) => {
        const lostRace = reply.kind === 'error' && reply.error.code === 'CONDITION_FAILED' && triesLeft > 1;
        if (lostRace) return this.#change(change, done, triesLeft - 1);
        // Use the written user list, unless a newer one was loaded during the write.
        if (reply.kind === 'mutated' && snapshot.epoch > this.epoch) this.#adoptSnapshot(snapshot, reply.version);
        // Reload even after an error, because the write may still have been committed.
        this.#reload();
        if (reply.kind === 'mutated') done(null, token);
        else done(reply.kind === 'error' ? reply.error : refusals.userListUnavailable());
      });
    });
  }

  #write(snapshot: UserSnapshot, done: (reply: Reply) => void): void {
    const expect: Expectation = sameVersion(this.#version, NO_VERSION) ? 'absent' : this.#version;
    const value = new TextEncoder().encode(formatUserSnapshot(snapshot));
    const put = { kind: 'put', value, encoding: 'bytes', ttlMs: 0, expect } as const;
    const { own, mint, clock } = this.#deps;
    const request = internalWriteRequest(USERS_KEY, makeOperation(mint(USERS_KEY), 'consensus', put), TIMEOUT_MS);
    executeNewWrite({ execute: (attempt, then) => own.execute(attempt, then), mint, clock }, request, done);
  }
}

/** A client's credentials and cached permissions. The permissions are recomputed when the user list changes. */
class CachedIdentity implements Identity {
  readonly #registry: UserRegistry;
  readonly #token: string | undefined;
  #snapshot: UserSnapshot | undefined;
  #grants: Grants | undefined;

  constructor(
    registry: UserRegistry,
    readonly name: string,
    token: string | undefined,
  ) {
    this.#registry = registry;
    this.#token = token;
    this.#snapshot = registry.snapshot;
    this.#grants = registry.grantsOf(name, token);
  }

  get isUnverified(): boolean {
    return this.#registry.isOpen;
  }

  get grants(): Grants | undefined {
    const { snapshot } = this.#registry;
    if (snapshot === this.#snapshot) return this.#grants;
    this.#snapshot = snapshot;
    return (this.#grants = this.#registry.grantsOf(this.name, this.#token));
  }
}
