/** Holds the salvaged idempotency records back until their slots and keys are known (docs/protocol.md rule 34). */
import { CopiedBallots } from '../../adapters/backup/copied-ballots.js';
import { restorableEntry, singleKeyRecordOf, withoutValue } from '../../adapters/backup/idempotency-entries.js';
import type { BackupEntry } from '../../adapters/backup/part-files.js';
import { decodeRecord, encodeRecord } from '../../adapters/disk/record-codec.js';
import { ScratchTable } from '../../adapters/disk/scratch-table.js';
import { isIdempotencyRecordKey } from '../../core/idempotency/idempotency-record.js';
import { ballotText } from '../../core/register/ballot-text.js';
import { NO_BALLOT } from '../../core/register/ballot.js';
import type { ReplicaRecord } from '../../core/register/register.js';
import type { IntentResolver } from './intent-resolver.js';
import type { ChosenRecord } from './replica-vote.js';

export class SalvagedIdempotency implements Disposable {
  /** Whether a record is unreadable or may be outdated. */
  isInDoubt = false;
  readonly #records = new ScratchTable<Uint8Array>();
  readonly #copied = new CopiedBallots();
  /** The keys of the records that have no outcome. */
  readonly #pendingKeys = new Set<string>();
  readonly #targets = new Map<string, ReplicaRecord>();
  /** The nodes ran at least until this time. */
  #latestTime = 0;

  /** Takes every key, in key order. Returns whether it is an idempotency record. These sort before all other keys. */
  add(key: string, { record, isInDoubt, hasUnread }: ChosenRecord): boolean {
    const isRecord = isIdempotencyRecordKey(key);
    this.isInDoubt ||= isRecord && isInDoubt;
    if (record?.state == null) {
      if (isInDoubt && hasUnread) this.#copied.set(key, ballotText(NO_BALLOT));
      return isRecord;
    }
    this.#latestTime = Math.max(this.#latestTime, record.accepted.time);
    if (isRecord) {
      const entry = { key, record: encodeRecord(record) };
      this.#records.set(key, entry.record);
      const found = record.state.hasValue ? singleKeyRecordOf(entry) : undefined;
      if (found?.outcome === null) this.#pendingKeys.add(found.key);
    } else {
      this.#copied.set(key, ballotText(record.accepted));
      if (this.#pendingKeys.has(key)) this.#targets.set(key, withoutValue(record));
    }
    return isRecord;
  }

  *entries(intents: IntentResolver): Generator<BackupEntry> {
    this.#copied.setPage('', this.#latestTime);
    for (const [key, bytes] of this.#records.entries()) {
      const chosen = { record: decodeRecord(bytes), isInDoubt: false, hasUnread: false };
      const { record, isInDoubt } = intents.resolve(key, chosen);
      this.isInDoubt ||= isInDoubt;
      if (record !== undefined)
        yield restorableEntry({ key, record: encodeRecord(record).slice() }, this.#copied, this.#targets);
    }
  }

  [Symbol.dispose](): void {
    this.#records[Symbol.dispose]();
    this.#copied[Symbol.dispose]();
  }
}
