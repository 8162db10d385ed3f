/**
 * Atomic read-modify-write: reads a key, applies edits, writes with compare-and-set, and retries on conflict. A write
 * with an unknown outcome is resolved before any retry, so each edit takes effect exactly once. After
 * a conflict, additions use the cluster's own increment, which cannot conflict.
 */
import type { Client } from '../../../client/client.js';
import { TOTAL_TIMEOUT_MS } from '../../../core/defaults.js';
import { FulcrumError, retryableRefusal, type ErrorCode } from '../../../core/errors.js';
import type { Level } from '../../../core/level.js';
import type { Receipt } from '../../../core/receipt.js';
import type { Clock } from '../../../ports/clock.js';
import type { Random } from '../../../ports/random.js';
import type { RespReply } from '../resp/reply.js';
import { incrementFor, sendIncrement } from './native-increment.js';
import { resolveUnknownOutcome, backOff, type AppliedWrite } from './unknown-outcomes.js';
import { retryTransient } from './transient-retry.js';

/** A decoded value and its expiry time in Unix milliseconds. */
export interface ExpiringValue {
  readonly value: unknown;
  readonly expiresAtMs: number | undefined;
}

/** Stands for the value of a key that was not read. */
export const UNREAD: ExpiringValue = { value: undefined, expiresAtMs: undefined };

/**
 * Computes a command's reply and the key's new value (`next`) from its current value (`held`). Null means that the key
 * has no value. If `next` is `held`, nothing is written.
 */
export type Edit = (
  held: ExpiringValue | null,
  nowMs: number,
) => { readonly reply: RespReply; readonly next: ExpiringValue | null };

/** An edit that may finish later. The key's queue waits for it, and it runs again after a conflict. */
export type AsyncEdit = (...given: Parameters<Edit>) => ReturnType<Edit> | Promise<ReturnType<Edit>>;

export interface EditResult {
  readonly reply: RespReply;
  readonly receipt: Receipt;
}

export interface PendingEdit {
  readonly change: AsyncEdit;
  readonly resolve: (answered: EditResult) => void;
  readonly reject: (error: unknown) => void;
}

type ReplyOrError = { readonly reply: RespReply } | Error;

/** A key's last known value and version. */
export interface KnownValue {
  readonly held: ExpiringValue | null;
  readonly version: string;
}

interface EditDeps {
  readonly store: Pick<Client, 'get' | 'delete' | 'compareAndSet' | 'increment' | 'resolve' | 'clusterTimeMs'>;
  readonly clock: Clock;
  readonly random: Random;
}

interface EditBatch {
  readonly key: string;
  readonly level: Exclude<Level, 'ONE'>;
  readonly waiting: readonly PendingEdit[];
  /** The expected current value. If it is correct, no read is needed. */
  readonly known: KnownValue | undefined;
  /** If set, the edits fail with `VersionChanged` unless the key has this version, which `known` must then have too. */
  readonly required?: RequiredVersion;
}

/** A version as returned by a read, which includes the version of a deletion. */
export interface RequiredVersion {
  readonly found: boolean;
  readonly version: string | undefined;
}

/** The key no longer has the required version. Nothing was written. */
export class VersionChanged extends Error {}

/** Errors after which nothing was written and the edits are retried. */
const RETRY_CODES: readonly ErrorCode[] = ['CONDITION_FAILED', 'TOO_OLD'];

/** Applies the edits and settles their promises. Resolves to the resulting value, or undefined if it is unknown. */
export async function applyChanges(deps: EditDeps, plan: EditBatch): Promise<KnownValue | undefined> {
  try {
    return await new ReadModifyWrite(deps, plan).run();
  } catch (error) {
    for (const { reject } of plan.waiting) reject(error);
    return undefined;
  }
}

class ReadModifyWrite {
  readonly #deadlineMs: number;

  constructor(
    private readonly deps: EditDeps,
    private readonly plan: EditBatch,
  ) {
    this.#deadlineMs = deps.clock.monotonicMs() + TOTAL_TIMEOUT_MS;
  }

  async run(): Promise<KnownValue | undefined> {
    const known = this.plan.known && (await this.#tryApplyEdits(this.plan.known));
    if (known !== undefined) return known;
    for (let attempt = 0; ; attempt += 1) {
      const { found, value, expiresAtMs, version, receipt } = await this.#read();
      if (this.plan.required !== undefined && version !== this.plan.required.version) throw new VersionChanged();
      const held = found ? { value, expiresAtMs } : null;
      if (attempt > 0 && (await this.#increment(held))) return undefined;
      const current = { held, version: found && version !== undefined ? version : 'absent' };
      const done = await this.#tryApplyEdits(current, receipt);
      if (done !== undefined) return done;
      await backOff(this.deps, attempt);
    }
  }

  /**
   * Applies the edits to the assumed current value and writes the result with compare-and-set. Returns undefined if the
   * caller must read the key and retry: either the write was not applied, or no write was needed and the assumed value
   * is still unverified.
   */
  async #tryApplyEdits(current: KnownValue, read?: Receipt): Promise<KnownValue | undefined> {
    const nowMs = this.#nowMs();
    const { answers, held } = await applyEdits(this.plan.waiting, current.held, nowMs);
    const isUnchanged = held === current.held;
    if (isUnchanged && read === undefined) return undefined;
    const written = isUnchanged ? { version: current.version, receipt: read } : await this.#write(current, held);
    if (written === undefined) return undefined;
    this.#settle(answers, written.receipt!);
    // A deleted key has a version, but the next compare-and-set must expect `absent`.
    return { held, version: held === null ? 'absent' : written.version! };
  }

  /** Runs the edits as one native increment. Returns false if it is not equivalent or was not applied. */
  async #increment(held: ExpiringValue | null): Promise<boolean> {
    const { key, level, waiting } = this.plan;
    const edits = waiting.map(({ change }) => change);
    const increment = incrementFor(edits, held?.value);
    if (increment === undefined) return false;
    const result = await sendIncrement(this.deps, key, increment, () => ({ level, timeoutMs: this.#remainingMs() }));
    if (result === undefined) return false;
    const before = { value: result.value - increment.by, expiresAtMs: undefined };
    this.#settle((await applyEdits(waiting, before, this.#nowMs())).answers, result.receipt);
    return true;
  }

  #settle(answers: readonly ReplyOrError[], receipt: Receipt): void {
    this.plan.waiting.forEach(({ resolve, reject }, index) => {
      const answer = answers[index]!;
      if (answer instanceof Error) reject(answer);
      else resolve({ reply: answer.reply, receipt });
    });
  }

  #read(): ReturnType<Client['get']> {
    const { store, clock } = this.deps;
    const { key, level } = this.plan;
    return retryTransient(clock, () => store.get(key, { level, timeoutMs: this.#remainingMs() }));
  }

  /** Writes with compare-and-set. Returns undefined if the write was not applied. */
  async #write(
    { held: before, version: expect }: KnownValue,
    next: ExpiringValue | null,
  ): Promise<AppliedWrite | undefined> {
    const { store, clock } = this.deps;
    const { key, level } = this.plan;
    try {
      return await retryTransient(clock, () => {
        const terms = { expect, level, timeoutMs: this.#remainingMs() };
        if (next === null) return store.delete(key, terms);
        return store.compareAndSet(key, next.value, { ...terms, ...expiryOptions(before, next, this.#nowMs()) });
      });
    } catch (error) {
      if (error instanceof FulcrumError && RETRY_CODES.includes(error.code)) return undefined;
      return resolveUnknownOutcome(this.deps, (id) => store.resolve(key, id), error);
    }
  }

  #remainingMs(): number {
    const leftMs = this.#deadlineMs - this.deps.clock.monotonicMs();
    if (leftMs > 0) return leftMs;
    const message = `the update of ${JSON.stringify(this.plan.key)} timed out. Nothing was written; try it again`;
    throw retryableRefusal('TIMEOUT', message);
  }

  #nowMs(): number {
    return Math.floor(this.deps.store.clusterTimeMs());
  }
}

/** Applies the edits in order. An edit that throws leaves the value unchanged. */
async function applyEdits(
  waiting: readonly PendingEdit[],
  first: ExpiringValue | null,
  nowMs: number,
): Promise<{ readonly answers: readonly ReplyOrError[]; readonly held: ExpiringValue | null }> {
  let held = first;
  const answers: ReplyOrError[] = [];
  for (const { change } of waiting) {
    try {
      const result = change(held, nowMs);
      const { reply, next } = result instanceof Promise ? await result : result;
      held = unlessExpired(next, nowMs);
      answers.push({ reply });
    } catch (error) {
      answers.push(error as Error);
    }
  }
  return { answers, held };
}

/** Returns null for a value that has expired. Apply it to the result of an edit before running the next edit. */
export function unlessExpired(value: ExpiringValue | null, nowMs: number): ExpiringValue | null {
  return value?.expiresAtMs !== undefined && value.expiresAtMs <= nowMs ? null : value;
}

/** Returns the options that give a write the expiry of `next`. An unchanged expiry is kept exactly. */
export function expiryOptions(
  before: ExpiringValue | null,
  { expiresAtMs }: ExpiringValue,
  nowMs: number,
): { readonly keepExpiry?: true; readonly ttlMs?: number } {
  if (expiresAtMs === undefined) return {};
  return expiresAtMs === before?.expiresAtMs ? { keepExpiry: true } : { ttlMs: Math.max(1, expiresAtMs - nowMs) };
}
