/** Confirms by reading that the keys which a transaction does not write held at one instant (rules T14 and T15). */
import { isIdempotencyRecordKey } from '../../core/idempotency/idempotency-record.js';
import type { ObservedKeyState } from '../../core/requests/refusals.js';
import { compareBallots, isNoBallot, sameBallot } from '../../core/register/ballot.js';
import { NO_VERSION, sameVersion } from '../../core/register/version.js';
import { isFound, type ErrorReply, type ValueReply } from '../../core/requests/request.js';
import { isBlocked } from '../../core/transaction/transaction-replies.js';
import { forEachLimited } from '../../core/util/for-each-limited.js';
import type { LockItem } from './lock-round.js';

/** Bounds the data that a transaction has in flight, and that a snapshot reads before it finds its values too large. */
export const READS_IN_FLIGHT_MAX = 34;
/** After this many failed validations, keys are locked. Transactions that write each other's checks could livelock. */
const FAILURES_BEFORE_LOCKS = 2;
/**
 * After this many failed validations, even keys without a stored state are locked. They are locked last, because
 * locking such a key leaves a tombstone.
 */
const FAILURES_BEFORE_ALL_LOCKS = 4;

/** Reads a key by rule 9. Unless it `waits`, the read is answered as blocked by a pending write. */
type ReadKey = (item: LockItem, waits: boolean, done: (reply: ValueReply | ErrorReply) => void) => void;

/** What rule T15 compares. */
type ObservedVersion = Pick<ValueReply, 'version' | 'accepted' | 'floor'>;

/** The state of a key whose check has failed, or whose increment was refused for the reason in `counter`. */
export type FailedItemState = ObservedKeyState & Pick<ErrorReply, 'counter'>;

export type Verdict =
  | { readonly kind: 'valid'; readonly reads: readonly Pick<ValueReply, 'receipt' | 'accepted'>[] }
  | { readonly kind: 'mismatch'; readonly item: LockItem; readonly found: ObservedKeyState }
  /** A key has changed, or has a pending write for which the attempt may not wait. */
  | { readonly kind: 'changed'; readonly blocked: readonly LockItem[] }
  | ErrorReply;

/** How one attempt divides a transaction's items. Both lists are in key order. */
export interface ItemsToLockOrCheck {
  readonly locked: readonly LockItem[];
  readonly checked: readonly LockItem[];
}

const NOTHING_READ: Verdict = { kind: 'valid', reads: [] };

/** One validation serves all attempts of a request, so a failed second read is the first read of the next attempt. */
export class Validation {
  readonly #seen = new Map<string, ObservedVersion>();
  readonly #changed = new Set<string>();
  #failures = 0;

  /**
   * @param hasFirstReads - whether the caller got the checked versions from linearizable reads
   * @param readBetween - an item that may keep changing. It is read once, between the two reads of the others, so that
   * they are validated for the instant of its read (rule T18).
   */
  constructor(
    private readonly read: ReadKey,
    private readonly hasFirstReads: boolean,
    private readonly readBetween?: LockItem,
  ) {}

  divide(items: readonly LockItem[]): ItemsToLockOrCheck {
    const checked = items.filter((item) => !this.#needsLock(item));
    return { locked: checked.length === 0 ? items : items.filter((item) => this.#needsLock(item)), checked };
  }

  /** Counts an attempt that has to be repeated. */
  failed(): void {
    this.#failures += 1;
  }

  /** Makes the first reads. A single key needs none, because its validation is itself one instant. */
  readFirst({ locked, checked }: ItemsToLockOrCheck, done: (verdict: Verdict) => void): void {
    this.#readAndCheckItems(
      checked.length > 1 ? checked.filter((item) => item !== this.readBetween && this.#needsFirstRead(item)) : [],
      locked,
      false,
      done,
    );
  }

  /**
   * Reads the keys that are not locked, and checks that they are unchanged and meet their conditions. Call after all
   * locks and first reads have finished.
   */
  validate({ locked, checked }: ItemsToLockOrCheck, done: (verdict: Verdict) => void): void {
    const between = checked.filter((item) => item === this.readBetween);
    const others = between.length === 0 ? checked : checked.filter((item) => item !== this.readBetween);
    this.#readAndCheckItems(between, locked, false, (verdict) => {
      if (verdict.kind === 'valid') this.#readAndCheckItems(others, locked, checked.length > 1, done);
      else done(verdict);
    });
  }

  /** Waits for the pending writes that blocked an attempt. Call after releasing its locks. */
  waitFor(blocked: readonly LockItem[], done: (verdict: Verdict) => void): void {
    this.#readAndCheckItems(blocked, [], false, done);
  }

  #needsLock({ key, write }: LockItem): boolean {
    if (write !== null || this.#failures >= FAILURES_BEFORE_ALL_LOCKS) return true;
    return this.#failures >= FAILURES_BEFORE_LOCKS && (this.#changed.has(key) || !this.#seen.get(key)?.floor);
  }

  /** An idempotency record needs to be absent only after the first reads (rule T11). */
  #needsFirstRead({ key, expect }: LockItem): boolean {
    if (this.#seen.has(key) || isIdempotencyRecordKey(key)) return false;
    return !this.hasFirstReads || expect === null || expect === 'absent';
  }

  #readAndCheckItems(
    items: readonly LockItem[],
    locked: readonly LockItem[],
    compares: boolean,
    done: (verdict: Verdict) => void,
  ): void {
    if (items.length === 0) return done(NOTHING_READ);
    // An attempt waits only while it holds lower keys, which prevents deadlock.
    const highestLocked = locked.at(-1)?.key ?? '';
    const verdicts = new Map<LockItem, Verdict>();
    let isOver = false;
    const read = (item: LockItem, ended: () => void): void => {
      if (isOver) return ended();
      this.read(item, item.key > highestLocked, (reply) => {
        const verdict = this.#checkRead(item, reply, compares);
        verdicts.set(item, verdict);
        if (verdict.kind === 'changed') this.#changed.add(item.key);
        else isOver ||= verdict.kind !== 'valid';
        ended();
      });
    };
    forEachLimited(items, READS_IN_FLIGHT_MAX, read, () =>
      done(combineVerdicts(items.flatMap((item) => verdicts.get(item) ?? []))),
    );
  }

  #checkRead(item: LockItem, reply: ValueReply | ErrorReply, compares: boolean): Verdict {
    if (reply.kind === 'error') return isBlocked(reply) ? { kind: 'changed', blocked: [item] } : reply;
    if (!isConsistent(reply)) return { kind: 'changed', blocked: [] };
    if (!meetsExpectation(item, reply)) return { kind: 'mismatch', item, found: observedState(reply) };
    const { version, accepted, floor, receipt } = reply;
    const first = this.#seen.get(item.key);
    this.#seen.set(item.key, { version, accepted, floor });
    if (compares && first !== undefined && !isUnchanged(first, reply)) return { kind: 'changed', blocked: [] };
    return { kind: 'valid', reads: [{ receipt, accepted }] };
  }
}

function combineVerdicts(verdicts: readonly Verdict[]): Verdict {
  if (verdicts.every((one) => one.kind === 'valid'))
    return { kind: 'valid', reads: verdicts.flatMap(({ reads }) => reads) };
  const final = verdicts.find(({ kind }) => kind === 'mismatch') ?? verdicts.find(({ kind }) => kind === 'error');
  return final ?? { kind: 'changed', blocked: verdicts.flatMap((one) => (one.kind === 'changed' ? one.blocked : [])) };
}

/** Whether the read followed rule 9. */
export function isConsistent({ receipt: { guarantee, afterLatencyWrite } }: ValueReply): boolean {
  return guarantee === 'linearizable' || (guarantee === 'quorum' && afterLatencyWrite);
}

export function observedState(read: ValueReply): ObservedKeyState {
  const { version, accepted, receipt, serverMicros } = read;
  return { version, existed: isFound(read), accepted, receipt, serverMicros };
}

export function meetsExpectation({ expect }: LockItem, read: ValueReply): boolean {
  if (expect === null) return true;
  return expect === 'absent' ? !isFound(read) : isFound(read) && sameVersion(read.version, expect);
}

/** Rule T15. A key without a version may have been created, deleted and collected between the reads. */
function isUnchanged(first: ObservedVersion, second: ObservedVersion): boolean {
  if (!sameVersion(first.version, second.version)) return false;
  if (!sameVersion(first.version, NO_VERSION)) return true;
  if (!sameBallot(first.accepted, second.accepted)) return false;
  if (!isNoBallot(first.accepted)) return true;
  if (first.floor === undefined || first.floor.epoch !== second.floor?.epoch) return false;
  return compareBallots(second.floor.ballot, first.floor.ballot) <= 0;
}
