/** Stores the retained outcomes of failed attempts in their idempotency records (docs/protocol.md rule 20h). */
import { withOutcome } from '../../core/idempotency/idempotency-record.js';
import type { Ballot, Micros } from '../../core/register/ballot.js';
import type { RetainedOutcome } from '../../core/register/retained-outcomes.js';
import type { State } from '../../core/register/state.js';
import type { Kv } from '../../ports/kv.js';
import type { IdempotencyContext } from './context.js';
import { IdempotencyRegister } from './idempotency-register.js';

/** The age from which an outcome counts as abandoned, and the pause between two passes over a key. */
const ABANDONED_AFTER_MS = 2_000;
const TIMEOUT_MS = 2_000;
const CONCURRENCY = 8;
const KEYS_MAX = 1_024;
/**
 * Recovery skips a key with fewer recent operations than this, unless its retained outcomes are large. Only a later
 * write removes recovered outcomes from a key, so a rarely written key would gain little.
 */
const BUSY_WINDOW_ENTRIES = 8;
const IDLE_KEY_OUTCOME_BYTES_MAX = 1_024;

interface RecoveryPass {
  /** The incarnation of each operation that its record no longer needs, by operation time. */
  readonly recovered: Map<Micros, string>;
  nextAtMs: number;
}

export class OutcomeRecovery {
  /** The latest pass over each key, oldest first. */
  readonly #passes = new Map<string, RecoveryPass>();

  constructor(
    private readonly context: () => IdempotencyContext,
    private readonly execute: Kv['execute'],
  ) {}

  recoveredOf(key: string): ReadonlyMap<Micros, string> | undefined {
    return this.#passes.get(key)?.recovered;
  }

  /** Starts a pass if one is due. The state must be chosen, because the outcomes of any other may never take effect. */
  consider(key: string, ballot: Ballot, state: State): void {
    const { clock, links } = this.context();
    const retained = state.retained!;
    const before = links.now() - ABANDONED_AFTER_MS * 1_000;
    if (retained.firstOpTime > before || clock.monotonicMs() < (this.#passes.get(key)?.nextAtMs ?? 0)) return;
    if (state.window.size < BUSY_WINDOW_ENTRIES && retained.bytes.length <= IDLE_KEY_OUTCOME_BYTES_MAX) return;
    const pass: RecoveryPass = { recovered: new Map(), nextAtMs: Infinity };
    this.#passes.delete(key);
    this.#passes.set(key, pass);
    if (this.#passes.size > KEYS_MAX) this.#passes.delete(this.#passes.keys().next().value!);
    const abandoned = retained.entries().filter(({ opTime }) => opTime <= before);
    let left = abandoned.length;
    const recoverNext = (): void => {
      const entry = abandoned.shift();
      if (entry === undefined) return;
      this.#store(key, ballot, entry, (isDone) => {
        if (isDone) pass.recovered.set(entry.opTime, entry.opIncarnation);
        left -= 1;
        if (left === 0) pass.nextAtMs = clock.monotonicMs() + ABANDONED_AFTER_MS;
        else clock.defer(recoverNext);
      });
    };
    for (let i = 0; i < CONCURRENCY; i += 1) clock.defer(recoverNext);
  }

  /** Stores all of a chosen state's outcomes. `done` receives true if their records no longer need them. */
  storeAll(key: string, ballot: Ballot, state: State | null, done: (isDone: boolean) => void): void {
    const entries = state?.retained?.entries() ?? [];
    const storeNext = (isDone: boolean): void => {
      const entry = entries.pop();
      if (entry === undefined || !isDone) done(isDone);
      else this.context().clock.defer(() => this.#store(key, ballot, entry, storeNext));
    };
    storeNext(true);
  }

  /** `done` receives true if the record has an outcome, has expired, or names another operation. */
  #store(key: string, accepted: Ballot, entry: RetainedOutcome, done: (isDone: boolean) => void): void {
    const context = this.context();
    const deadlineMs = context.clock.monotonicMs() + TIMEOUT_MS;
    const register = new IdempotencyRegister(context, this.execute, entry.idempotencyKey, deadlineMs);
    register.read(
      (record) => {
        if (record?.outcome !== null || record.key !== key) return done(true);
        const { time, incarnation } = record.operation;
        if (time !== entry.opTime || incarnation !== entry.opIncarnation) return done(true);
        register.write(withOutcome(record, entry, accepted), (reply) => done(reply.kind === 'mutated'));
      },
      () => done(false),
    );
  }
}
