/** A node's entry point for transactions (docs/protocol.md). */
import type { MutateRequest } from '../../core/requests/request.js';
import { SlotChooser, type ChooseSlot } from '../../core/transaction/slot-choice.js';
import { slotNumber } from '../../core/transaction/slot.js';
import type { Transaction } from '../../core/register/transaction.js';
import type { Kv } from '../../ports/kv.js';
import type { TransactionContext } from './context.js';
import type { PendingRequest } from '../requests/pending-request.js';
import type { TransactionDeps } from './attempts.js';
import { CommitCall } from './commit-call.js';
import { InternalCalls } from './internal-calls.js';
import { IntentReleaser } from './releases.js';
import { RunningCommits } from './running-commits.js';
import { SlotStore } from './slots.js';
import { SnapshotCall } from './snapshot-call.js';

export class TransactionService implements TransactionDeps {
  readonly calls: InternalCalls;
  readonly slots: SlotStore;
  readonly releases: IntentReleaser;
  /** Chooses a transaction's slot on behalf of callers that do not know the hash ring. */
  readonly chooseSlot: ChooseSlot;
  readonly #commits: RunningCommits;

  /** @param execute - executes an internal request */
  constructor(
    readonly context: TransactionContext,
    execute: Kv['execute'],
  ) {
    this.calls = new InternalCalls(context, execute);
    this.slots = new SlotStore(context, this.calls);
    this.releases = new IntentReleaser(context, this.calls, this.slots);
    this.#commits = new RunningCommits(context);
    const { self, links, random, ring } = context;
    const choice = new SlotChooser(
      (id) => id === self.node || links.reachable(id),
      () => random.unit(),
    );
    this.chooseSlot = (transaction, idempotencyKey) => choice.next(ring, transaction, idempotencyKey);
  }

  /** Coordinates a validated request. This node must be a replica of its slot. */
  run(pending: PendingRequest<MutateRequest>, transaction: Transaction): void {
    const slot = slotNumber(pending.key)!;
    if (transaction.action === 'snapshot') new SnapshotCall(this, pending, slot, transaction).start();
    // A look-up must not wait for the commit that it would stop.
    else if (transaction.action === 'resolve') new CommitCall(this, pending, slot, transaction).start();
    else this.#commits.run(pending, (copy, moves) => new CommitCall(this, copy, slot, transaction, moves).start());
  }
}
