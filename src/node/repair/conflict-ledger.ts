/**
 * This node's conflict ledger: a list of acknowledged writes that lost to a concurrent write (see
 * src/core/repair/conflicts.ts). An entry is committed in the same batch as the winning write.
 */
import { CONCURRENT_WITHIN_MS, CONFLICT_LIFETIME_MS } from '../../core/defaults.js';
import { messageOf } from '../../core/errors.js';
import {
  conflictName,
  conflictOf,
  isOutdated,
  mergeConflicts,
  type Conflict,
} from '../../core/repair/conflict-ledger.js';
import {
  classifyOverwrite,
  writtenAt,
  type ConflictEvidence,
  type AcceptedState,
} from '../../core/repair/conflicts.js';
import { ReorderedWrites } from '../../core/repair/reordered-writes.js';
import { sameBallot } from '../../core/register/ballot.js';
import { LEDGER_SWEEP_PERIOD_MS } from '../../core/defaults.js';
import { lwwState } from '../../core/register/mutation.js';
import type { Operation } from '../../core/register/operation.js';
import type { AcceptMessage } from '../../core/register/peer-message.js';
import type { ReplicaRecord } from '../../core/register/register.js';
import type { ConflictsCallback } from '../../ports/admin.js';
import type { MetadataCodec } from '../../ports/codecs.js';
import type { MetadataEntry, Store } from '../../ports/store.js';
import type { RecordChange } from '../replica/record-watcher.js';
import type { RepairContext } from './context.js';
import { PeriodicTask } from './periodic-task.js';

interface ConflictLedgerDeps {
  readonly context: RepairContext;
  readonly store: Store;
  readonly codec: MetadataCodec;
}

const ENTRIES_PER_PAGE = 256;

export class LocalConflictLedger extends PeriodicTask<ConflictLedgerDeps> {
  /** Number of conflicts recorded since startup. */
  recorded = 0;
  /** Current number of entries in the ledger. */
  kept = 0;
  readonly #reordered = new ReorderedWrites();

  protected begin(): void {
    this.#count('');
    this.#sweepLater();
  }

  #sweepLater(): void {
    this.later(LEDGER_SWEEP_PERIOD_MS, () => {
      this.#sweep('');
      this.#sweepLater();
    });
  }

  /**
   * Records a conflict if the change overwrote a concurrent write. `settledUntil` is the time up to which the key's
   * other replicas are known to have this node's writes.
   */
  changed({ key, before, after, base }: RecordChange, settledUntil: number): void {
    if (before.state === null || after.state === null || before.accepted === after.accepted) return;
    if (before.state.isDamaged) return;
    if (base !== undefined && (!sameBallot(base, before.accepted) || this.#reordered.has(key)))
      this.reordered({ key, ballot: after.accepted, state: after.state, base });
    const evidence = { settledUntil, base: base ?? null, isLive: base !== undefined };
    const loser = { ballot: before.accepted, state: before.state };
    this.#recordIfConflict(key, loser, { ballot: after.accepted, state: after.state }, evidence);
  }

  /**
   * Handles an incoming last-writer-wins write that lost to the local record, and records a conflict if the two were
   * concurrent.
   */
  late(
    { key, ballot, state }: Pick<AcceptMessage, 'key' | 'ballot' | 'state'>,
    { accepted, state: winner }: ReplicaRecord,
  ): void {
    if (winner === null || winner.isDamaged) return;
    const evidence = { settledUntil: 0, base: null, isLive: true };
    this.#recordIfConflict(key, { ballot, state }, { ballot: accepted, state: winner }, evidence);
  }

  /** Records an acknowledged asynchronous write that was not applied, unless clocks cannot order it and the winner. */
  dropped(key: string, operation: Operation): void {
    this.deps.context.replica.newest(key, (record) => {
      const { state } = record;
      if (state === null || state.isDamaged) return;
      if (Math.abs(writtenAt(state) - operation.id.time) > CONCURRENT_WITHIN_MS * 1_000)
        this.late({ key, ballot: operation.id, state: lwwState(operation) }, record);
    });
  }

  /** Records what a write was based on, and removes the possible conflicts that this disproves. */
  reordered({ key, ballot, state, base }: Pick<AcceptMessage, 'key' | 'ballot' | 'state' | 'base'>): void {
    if (base === undefined) return;
    for (const { name } of this.#reordered.addWrite(key, { ballot, base, isLww: state.blind })) {
      this.deps.context.replica.writeMetadata({ space: 'conflict', name, bytes: null });
      this.kept -= 1;
    }
  }

  /** Lists a page of conflicts in key order after the cursor `after`. `done` also receives the next cursor. */
  list(after: string, limit: number, done: ConflictsCallback): void {
    this.deps.store.metadata('conflict', '', after, limit, (error, metadata) => {
      const conflicts = metadata
        .map((entry) => this.#decodeConflict(entry))
        .filter((conflict) => conflict !== undefined);
      done(error, conflicts, metadata.length === limit ? metadata.at(-1)!.name : undefined);
    });
  }

  #recordIfConflict(key: string, loser: AcceptedState, winner: AcceptedState, evidence: ConflictEvidence): void {
    const verdict = classifyOverwrite(loser, winner, evidence);
    if (verdict === 'superseded') return;
    const name = conflictName(key, loser.state.version);
    const possible = { name, loser: loser.ballot, writtenAt: writtenAt(loser.state), winner: winner.ballot };
    if (verdict === 'possible' && !this.#reordered.addConflict(key, possible)) return;
    const { self, clock } = this.deps.context;
    const seen = { key, loser, winner, certain: verdict === 'certain', node: self.node, now: clock.physicalMicros() };
    this.#record(conflictOf(seen));
  }

  /**
   * Writes the conflict immediately, so that it commits with the winning write. An existing entry for the same
   * discarded version is merged in afterwards.
   */
  #record(conflict: Conflict): void {
    const { context, store, codec } = this.deps;
    const name = conflictName(conflict.key, conflict.discarded.version);
    this.recorded += 1;
    context.replica.writeMetadata({ space: 'conflict', name, bytes: codec.packConflict(conflict) });
    store.metadata('conflict', name, '', 1, (error, [known]) => {
      const other = error === null && known?.name === name ? this.#decodeConflict(known) : undefined;
      const isOwn = other?.seenAt === conflict.seenAt;
      if (other === undefined || isOwn) this.kept += 1;
      if (other === undefined || isOwn) return;
      context.replica.writeMetadata({
        space: 'conflict',
        name,
        bytes: codec.packConflict(mergeConflicts(other, conflict)),
      });
    });
  }

  /** Counts the conflict entries that were stored before startup. */
  #count(after: string): void {
    this.deps.store.metadata('conflict', '', after, ENTRIES_PER_PAGE, (error, metadata) => {
      if (this.isStopped || error !== null) return;
      this.kept += metadata.length;
      if (metadata.length === ENTRIES_PER_PAGE) this.#count(metadata.at(-1)!.name);
    });
  }

  #sweep(after: string): void {
    const { context, store } = this.deps;
    store.metadata('conflict', '', after, ENTRIES_PER_PAGE, (error, metadata) => {
      if (this.isStopped || error !== null) return;
      const now = context.links.clocks.discardTime(CONFLICT_LIFETIME_MS);
      for (const entry of metadata) {
        const conflict = this.#decodeConflict(entry);
        if (conflict !== undefined && !isOutdated(conflict, now)) continue;
        context.replica.writeMetadata({ space: 'conflict', name: entry.name, bytes: null });
        this.kept -= 1;
      }
      if (metadata.length === ENTRIES_PER_PAGE) this.#sweep(metadata.at(-1)!.name);
    });
  }

  #decodeConflict({ bytes, name }: MetadataEntry): Conflict | undefined {
    try {
      return this.deps.codec.unpackConflict(bytes);
    } catch (error) {
      const reason = messageOf(error);
      this.deps.context.log.error({ reason, name }, 'an entry of the conflict ledger is damaged');
      return undefined;
    }
  }
}
