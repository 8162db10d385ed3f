/** Decides which of a key's retained outcomes a write drops (docs/protocol.md rule 20h). */
import type { Ballot, Micros } from '../../core/register/ballot.js';
import { NOTHING_DROPPED } from '../../core/register/owner-path.js';
import { RetainedOutcomes } from '../../core/register/retained-outcomes.js';
import type { State } from '../../core/register/state.js';
import type { Kv } from '../../ports/kv.js';
import type { OutcomeRecording } from '../requests/coordinator-context.js';
import type { IdempotencyContext } from './context.js';
import { OutcomeRecovery } from './outcome-recovery.js';

/**
 * The limit on tracked operations whose outcome is not known to be stored. Failed attempts are never removed, so at the
 * limit the process takes a new recorder ID and forgets them all.
 */
const UNRECORDED_MAX = 50_000;

export class OutcomeRetention {
  readonly #recovery: OutcomeRecovery;
  #recorderId: string;
  /** Counts, by operation time, this recorder's executions whose outcome is not known to be in its record. */
  #unrecorded = new Map<Micros, number>();

  constructor(
    private readonly context: () => IdempotencyContext,
    execute: Kv['execute'],
    incarnation: string,
  ) {
    this.#recovery = new OutcomeRecovery(context, execute);
    this.#recorderId = incarnation;
  }

  begin(opTime: Micros): OutcomeRecording {
    if (this.#unrecorded.size >= UNRECORDED_MAX) {
      this.#recorderId = this.context().random.hex64();
      this.#unrecorded = new Map();
    }
    const unrecorded = this.#unrecorded;
    unrecorded.set(opTime, (unrecorded.get(opTime) ?? 0) + 1);
    const end = (): void => {
      const count = unrecorded.get(opTime)!;
      if (count === 1) unrecorded.delete(opTime);
      else unrecorded.set(opTime, count - 1);
    };
    return { recorder: this.#recorderId, end };
  }

  droppable(key: string, retained: RetainedOutcomes): readonly number[] {
    if (retained.isEmpty) return NOTHING_DROPPED;
    return retained.recordedIndexes(this.#recorderId, this.#unrecorded, this.#recovery.recoveredOf(key));
  }

  carriedOver(key: string, base: State): RetainedOutcomes {
    const { retained } = base;
    // Any operation that the state includes may have had an idempotency key.
    if (retained === null) return new RetainedOutcomes(base.opTimeMax);
    return retained.without(this.droppable(key, retained));
  }

  storeAll(...args: Parameters<OutcomeRecovery['storeAll']>): void {
    this.#recovery.storeAll(...args);
  }

  chosen(key: string, ballot: Ballot, state: State): void {
    if (state.retained?.isEmpty === false) this.#recovery.consider(key, ballot, state);
  }
}
