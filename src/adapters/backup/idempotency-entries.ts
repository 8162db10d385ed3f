/**
 * Makes the idempotency record of a single-key write agree with a backup's copy of that key (docs/protocol.md rule 34).
 */
import {
  decodeIdempotencyRecord,
  encodeIdempotencyRecord,
  TRANSACTION_TARGET,
  withOutcome,
  type IdempotencyRecord,
} from '../../core/idempotency/idempotency-record.js';
import type { ReplicaRecord } from '../../core/register/register.js';
import { encodeRecord, viewRecord } from '../disk/record-codec.js';
import type { CopiedBallots } from './copied-ballots.js';
import type { BackupEntry } from './part-files.js';

/** Returns undefined for the record of a transaction, and for a malformed one. */
export function singleKeyRecordOf({ record }: BackupEntry): IdempotencyRecord | undefined {
  const decoded = decodeIdempotencyRecord(viewRecord(record).state!.value!);
  return decoded?.key === TRANSACTION_TARGET ? undefined : decoded;
}

/** Keeps what {@link restorableEntry} needs of a key. */
export function withoutValue(record: ReplicaRecord): ReplicaRecord {
  return { ...record, state: record.state?.with({ value: null, intent: null }) ?? null };
}

/**
 * @param entry - an idempotency record that was read after the last copy of its key
 * @param targets - for a record without an outcome: its key with the retained outcomes, as read after the last copy and
 * before the record. A key without a state is absent.
 */
export function restorableEntry(
  entry: BackupEntry,
  copied: CopiedBallots,
  targets: ReadonlyMap<string, ReplicaRecord>,
): BackupEntry {
  const found = singleKeyRecordOf(entry);
  if (found === undefined) return entry;
  const decided = found.outcome === null ? decide(found, targets.get(found.key), copied) : found;
  const restorable = undoIfNotCopied(decided, copied);
  if (restorable === found) return entry;
  const stored = viewRecord(entry.record);
  const state = stored.state!.with({ value: encodeIdempotencyRecord(restorable) });
  return { key: entry.key, record: encodeRecord({ ...stored, state }).slice() };
}

/** Rule 34c. A record that stays as it is leaves the answer to the restored key. */
function decide(
  record: IdempotencyRecord,
  target: ReplicaRecord | undefined,
  copied: CopiedBallots,
): IdempotencyRecord {
  const { key, operation } = record;
  if (target?.state == null) return operation.time > copied.of(key).time ? unstarted(record) : record;
  const { window, windowFloor, retained, blind } = target.state;
  const entry = window.outcomeOf(operation) ?? retained?.find(operation);
  if (entry !== undefined) return withOutcome(record, entry, target.accepted);
  return !blind && operation.time > Math.min(windowFloor, retained?.floor ?? Infinity) ? unstarted(record) : record;
}

function undoIfNotCopied(record: IdempotencyRecord, copied: CopiedBallots): IdempotencyRecord {
  if (record.outcome?.applied !== true) return record;
  const isCopied = copied.includes(record.key, record.outcome.version);
  if (isCopied === undefined) return { ...record, shared: true, outcome: null };
  return isCopied ? record : unstarted(record);
}

/** The next attempt applies the write (rule 20c). Dropping the record would free the `opId` for another key or user. */
function unstarted(record: IdempotencyRecord): IdempotencyRecord {
  return { ...record, shared: false, attempts: [], outcome: null };
}
