/**
 * Replaces expired values with tombstones, even if no client reads them (docs/protocol.md rule 15). The key's first
 * reachable replica issues a conditional delete of the expired version, which uses consensus under every policy.
 * Any replica also recovers the old intents that it holds (docs/protocol.md rule T9).
 */
import { SWEEP_BATCH, SWEEP_BUSY_PAUSE_MS, SWEEP_PERIOD_MS, TOTAL_TIMEOUT_MS } from '../../core/defaults.js';
import type { ReplicaRecord } from '../../core/register/register.js';
import type { Reply } from '../../core/requests/request.js';
import type { Ring } from '../../core/placement/ring.js';
import type { Version } from '../../core/register/version.js';
import type { Kv } from '../../ports/kv.js';
import type { Expiry, Store } from '../../ports/store.js';
import type { RepairContext } from './context.js';
import type { RecordStep } from '../replica/record-watcher.js';
import { executeInternalWrite } from '../requests/internal-write.js';
import { IndexPasses, type IndexPass } from './index-passes.js';
import { PeriodicTask } from './periodic-task.js';
import { forEachLimited } from '../../core/util/for-each-limited.js';

interface ExpirySweeperDeps {
  readonly context: RepairContext;
  readonly ring: Ring;
  readonly store: Store;
  /** Executes a read or write that the node itself issues. */
  readonly execute: Kv['execute'];
}

/** The delay before expired values that remain in the index are checked again, per remaining value. */
const RETRY_MS_PER_VALUE = 5;

export class ExpirySweeper extends PeriodicTask<ExpirySweeperDeps> {
  readonly #passes = new IndexPasses(this.deps.context, RETRY_MS_PER_VALUE);
  #outdated: Expiry[] = [];
  /** Number of expired values replaced with tombstones since startup. */
  swept = 0;

  protected begin(): void {
    this.later(SWEEP_PERIOD_MS, () => this.#run());
  }

  changed({ after: { state } }: RecordStep): void {
    if (state !== null && state.sweepAt > 0) this.#passes.added(state.sweepAt);
  }

  #run(): void {
    const until = Math.floor(this.deps.context.links.clocks.expiryTime());
    this.#passes.begin(until, (pass) => this.#readPage(pass, { expiresAt: pass.from, key: '' }));
  }

  #readPage(pass: IndexPass, after: Expiry): void {
    if (this.isStopped) return;
    const { store, context } = this.deps;
    store.expiring(after, pass.until, SWEEP_BATCH, (error, expiries) => {
      if (this.isStopped) return;
      if (error !== null) {
        context.log.warn({ error: error.message }, 'expired values cannot be listed');
        this.#passes.retry(after.expiresAt);
      }
      const visit = (expiry: Expiry, done: () => void): void => {
        this.#visit(expiry, done);
      };
      forEachLimited(expiries, Infinity, visit, () => {
        if (this.isStopped) return;
        this.#removeOutdatedEntries();
        if (expiries.length < SWEEP_BATCH) this.later(SWEEP_PERIOD_MS, () => this.#run());
        else this.later(SWEEP_BUSY_PAUSE_MS, () => this.#readPage(pass, expiries.at(-1)!));
      });
    });
  }

  #visit(expiry: Expiry, done: () => void): void {
    this.deps.context.replica.durable(expiry.key, (record) => {
      if (!matchesExpiry(record, expiry)) {
        this.#outdated.push(expiry);
        return done();
      }
      // A later pass removes the entry, or sweeps the value if no replica has done so.
      this.#passes.retry(expiry.expiresAt);
      const { intent, version } = record.state!;
      if (this.isStopped) done();
      else if (intent !== null) this.deps.context.intents.recover(expiry.key, intent, done);
      else if (this.#isFirstReachableReplica(expiry.key)) this.#sweep(expiry.key, version, done);
      else done();
    });
  }

  /** Whether this node is the key's first reachable replica. */
  #isFirstReachableReplica(key: string): boolean {
    const { ring, context } = this.deps;
    const { node } = context.self;
    return ring.replicasOf(key).find((id) => id === node || context.links.reachable(id)) === node;
  }

  #sweep(key: string, version: Version, done: () => void): void {
    const { context, execute } = this.deps;
    const mutation = { kind: 'delete', expect: version } as const;
    executeInternalWrite(context, execute, { key, mutation, timeoutMs: TOTAL_TIMEOUT_MS }, (reply) => {
      if (isGone(reply)) this.swept += 1;
      done();
    });
  }

  /**
   * Removes expiry index entries that no longer match their record. Each record is checked again just before the
   * removal is queued, so the entry of a newly written value is never lost.
   */
  #removeOutdatedEntries(): void {
    const { context, store } = this.deps;
    const outdated: Expiry[] = [];
    for (const expiry of this.#outdated.splice(0)) {
      context.replica.newest(expiry.key, (record) => {
        if (!matchesExpiry(record, expiry)) outdated.push(expiry);
      });
    }
    if (outdated.length === 0) return;
    store.forgetExpiries(outdated, (error) => {
      if (error !== null)
        context.log.warn({ error: error.message }, 'could not remove outdated entries from the expiry index');
    });
  }
}

function matchesExpiry({ state }: ReplicaRecord, { expiresAt }: Expiry): boolean {
  return state?.sweepAt === expiresAt && (state.hasValue || state.intent !== null);
}

/**
 * Whether the reply to a delete shows that the value is gone. Deleting an expired value writes the tombstone but
 * reports CONDITION_FAILED, so that counts too.
 */
function isGone(reply: Reply): boolean {
  if (reply.kind === 'mutated') return true;
  return reply.kind === 'error' && reply.error.code === 'CONDITION_FAILED' && reply.existed === false;
}
