/**
 * Tracks this node's damaged records, and replaces each with a copy from another replica (docs/protocol.md rule 28c).
 */
import { exponentialBackoffMs } from '../../core/util/backoff.js';
import type { DamageStats } from '../../core/live/damage-stats.js';
import type { RepairSeed } from '../../core/register/adopt-state.js';
import { compareBallots } from '../../core/register/ballot.js';
import { isDamaged, revertsValue } from '../../core/register/damaged-record.js';
import type { TransferredRecord } from '../../core/register/replica-catch-up.js';
import type { Store } from '../../ports/store.js';
import type { RecordChange } from '../replica/record-watcher.js';
import { buildRepairAccept } from '../requests/key-replicas.js';
import type { RepairContext } from './context.js';
import { forEachLimited } from '../../core/util/for-each-limited.js';
import type { KeyRepair } from './key-repair.js';
import { requestFromPeer } from '../requests/peer-request.js';
import { PeriodicTask } from './periodic-task.js';

interface DamageRepairDeps {
  readonly context: RepairContext;
  readonly store: Pick<Store, 'read'>;
  readonly keyRepair: KeyRepair;
  /** Called with each damaged record that was not known before. */
  readonly onFound: () => void;
  readonly onRepaired: (key: string) => void;
}

/** What the other replicas answered when they were asked for a copy. */
interface CopySearchResult {
  hasHeardAll: boolean;
  /** A copy that is new enough, but that a local promise may forbid accepting. */
  copy?: RepairSeed;
}

export const REPAIR_CONCURRENCY = 16;
/**
 * The most damaged keys that are tracked, which bounds memory use when a whole file is lost. A later scrub finds the
 * untracked keys.
 */
const TRACKED_KEYS_MAX = 100_000;
const RETRY_MIN_MS = 1_000;
const RETRY_MAX_MS = 60_000;
/** Limits the lines that name a key, per kind of line and per hour. */
const LOGGED_KEYS_MAX = 100;
const LOG_PERIOD_MS = 3_600_000;

const DAMAGE_FOUND_MESSAGE = 'A record on this disk is damaged; repairing it from another replica';
const UNREPAIRED_MESSAGE = 'A damaged record could not be repaired yet, because no reachable replica has a copy';
const REVERTED_MESSAGE = 'A damaged record had no other copy and no majority; its key has returned to an older value';

export class DamageRepair extends PeriodicTask<DamageRepairDeps> {
  readonly #counts = { found: 0, repaired: 0, reverted: 0, fetchedBytes: 0 };
  /** The damaged keys, each with whether a repair has failed. */
  readonly #keys = new Map<string, boolean>();
  readonly #searches = new Map<string, ((search: CopySearchResult) => void)[]>();
  readonly #logCountByMessage = new Map<string, number>();
  #logPeriod = 0;
  #isRunning = false;
  #isPassRequested = false;
  #failedPasses = 0;

  stats(): DamageStats {
    return { ...this.#counts, left: this.#keys.size };
  }

  protected begin(): void {
    this.retry();
  }

  /** Records a damaged key, and repairs it in the background. */
  found(key: string): void {
    if (this.#track(key)) this.retry();
  }

  /** Tries to repair every damaged key soon. */
  retry(): void {
    if (this.isStopped || this.#keys.size === 0 || this.#isPassRequested) return;
    this.#isPassRequested = true;
    if (!this.#isRunning) this.deps.context.clock.defer(() => this.#runPass());
  }

  /** Repairs a key whose stored record is damaged. `done` receives whether an intact record is durable now. */
  repair(key: string, done: (isRepaired: boolean) => void): void {
    this.#track(key);
    this.#attempt(key, (isRepaired) => {
      if (!isRepaired && !this.#isRunning) this.#retryLater();
      done(isRepaired);
    });
  }

  /** Calls `done` once a copy has replaced the damaged record, or no replica has supplied one. */
  fetchCopy(key: string, done: (search: CopySearchResult) => void): void {
    if (this.isStopped) return done({ hasHeardAll: false });
    const waiting = this.#searches.get(key);
    if (waiting !== undefined) return void waiting.push(done);
    this.#searches.set(key, [done]);
    this.#search(key, (search) => {
      const callbacks = this.#searches.get(key)!;
      this.#searches.delete(key);
      for (const callback of callbacks) callback(search);
    });
  }

  /** Called with each change of a damaged record. Any accept can replace one, not only a repair. */
  changed({ key, before, after }: RecordChange): void {
    if (isDamaged(after)) return;
    this.#markRepaired(key);
    if (!revertsValue(before, after)) return;
    this.#counts.reverted += 1;
    this.#log('error', key, REVERTED_MESSAGE);
  }

  #track(key: string): boolean {
    if (this.#keys.has(key)) return false;
    this.deps.onFound();
    if (this.#keys.size === TRACKED_KEYS_MAX) return false;
    this.#keys.set(key, false);
    this.#counts.found += 1;
    this.#log('warn', key, DAMAGE_FOUND_MESSAGE);
    return true;
  }

  #markRepaired(key: string): void {
    if (!this.#keys.delete(key)) return;
    this.#counts.repaired += 1;
    this.deps.onRepaired(key);
  }

  #runPass(): void {
    this.#isRunning = true;
    this.#isPassRequested = false;
    const attempt = (key: string, next: () => void): void => {
      if (this.#keys.has(key)) this.#attempt(key, next);
      else next();
    };
    forEachLimited([...this.#keys.keys()], REPAIR_CONCURRENCY, attempt, () => {
      this.#isRunning = false;
      this.#failedPasses = this.#keys.size === 0 ? 0 : this.#failedPasses + 1;
      if (this.#isPassRequested) this.deps.context.clock.defer(() => this.#runPass());
      else if (this.#keys.size > 0) this.#retryLater();
    });
  }

  #retryLater(): void {
    this.cancelNext();
    this.later(exponentialBackoffMs(this.#failedPasses, RETRY_MIN_MS, RETRY_MAX_MS), () => this.retry());
  }

  #attempt(key: string, done: (isRepaired: boolean) => void): void {
    if (this.isStopped) return done(false);
    const { context, keyRepair } = this.deps;
    const { replica } = context;
    const ended = (): void => (this.isStopped ? done(false) : this.#finishAttempt(key, done));
    // The cache may still have the record that the disk has lost.
    replica.rewrite(key, (wasIntact) => {
      if (wasIntact) return ended();
      this.fetchCopy(key, ({ hasHeardAll, copy }) => {
        // Without an intact copy, a consensus round could revert the key to an older value. In that case, run the round
        // only after every replica has answered, because a silent one may have the only copy.
        const mayRun = copy !== undefined || (hasHeardAll && context.ring.replicasOf(key).length > 1);
        if (this.isStopped || !mayRun) return ended();
        replica.newest(key, (record) => (isDamaged(record) ? keyRepair.settle(key, copy, ended) : ended()));
      });
    });
  }

  #finishAttempt(key: string, done: (isRepaired: boolean) => void): void {
    this.deps.context.replica.durable(key, (record) => {
      if (!isDamaged(record)) this.#markRepaired(key);
      else if (this.#keys.get(key) === false) {
        this.#keys.set(key, true);
        this.#log('error', key, UNREPAIRED_MESSAGE);
      }
      done(!isDamaged(record));
    });
  }

  /** Asks the connected replicas, and the local disk again in case its error was transient. */
  #search(key: string, done: (search: CopySearchResult) => void): void {
    const { context, store } = this.deps;
    const others = context.ring.replicasOf(key).filter((node) => node !== context.self.node);
    const asked = others.filter((node) => context.links.isUp(node));
    const search: CopySearchResult = { hasHeardAll: asked.length === others.length };
    let left = asked.length + 1;
    const answered = (isIntact: boolean): void => {
      if (left === 0) return;
      left = isIntact ? 0 : left - 1;
      if (left === 0) done(search);
    };
    store.read([key], (_error, [stored]) => this.#tryAcceptCopy(key, stored, search, answered));
    for (const peer of asked)
      requestFromPeer(context, peer, { kind: 'record', key, settled: false }, 'record', (reply) => {
        if (reply === undefined) search.hasHeardAll = false;
        this.#counts.fetchedBytes += reply?.state?.size ?? 0;
        this.#tryAcceptCopy(key, reply, search, answered);
      });
  }

  /** Accepts a copy under rule 5 if the record is still damaged. `done` receives whether it is intact afterwards. */
  #tryAcceptCopy(
    key: string,
    copy: TransferredRecord | undefined,
    search: CopySearchResult,
    done: (isIntact: boolean) => void,
  ): void {
    const { replica, clock } = this.deps.context;
    if (this.isStopped || copy?.state == null || isDamaged(copy)) return done(false);
    const { accepted: ballot, state } = copy;
    replica.newest(key, (record) => {
      if (!isDamaged(record)) return done(true);
      if (compareBallots(ballot, record.accepted) < 0) return done(false);
      search.copy = { ballot, state };
      replica.handle(
        buildRepairAccept(clock, key, ballot, state),
        { onReply: (_token, _from, reply) => done(reply.kind === 'accepted') },
        0,
      );
    });
  }

  #log(level: 'warn' | 'error', key: string, message: string): void {
    const { clock, log } = this.deps.context;
    const period = Math.floor(clock.monotonicMs() / LOG_PERIOD_MS);
    if (period !== this.#logPeriod) this.#logCountByMessage.clear();
    this.#logPeriod = period;
    const count = (this.#logCountByMessage.get(message) ?? 0) + 1;
    this.#logCountByMessage.set(message, count);
    if (count <= LOGGED_KEYS_MAX) log[level]({ key }, message);
  }
}
