/** Reads every key of one surveyed data folder, from LevelDB, the value files and the write-ahead log (WAL). */
import { RECORD_PREFIX } from '../../adapters/disk/level-database.js';
import { decodeRecord } from '../../adapters/disk/record-codec.js';
import { LAST_KEY, type ByteKey } from '../../adapters/salvage/byte-keys.js';
import type { KeySorter } from '../../adapters/salvage/key-sorter.js';
import { newestEntries, type NewestEntry } from '../../adapters/salvage/level-merge.js';
import type { StoredRecords } from '../../adapters/salvage/stored-records.js';
import { compareBallots, isNoBallot, NO_BALLOT } from '../../core/register/ballot.js';
import { acceptedBallotOf, applyWalChange, type SalvagedCopy } from './salvaged-copy.js';
import { decodeWalChange, collectKeyEvidence, decodeKeyEvidence, type KeyEvidence } from './key-evidence.js';
import type { SourceSurvey } from './source-survey.js';

/** Yields the keys in order. `sorter` must be empty. */
export async function* copiesOf(
  survey: SourceSurvey,
  records: StoredRecords,
  sorter: KeySorter,
): AsyncGenerator<[ByteKey, SalvagedCopy]> {
  await collectKeyEvidence(survey, records, sorter);
  const traces = sorter.sorted();
  let { value: next } = await traces.next();
  const copyOf = async (key: ByteKey, entry?: NewestEntry): Promise<[ByteKey, SalvagedCopy]> => {
    const builder = new CopyBuilder(survey, records, key, entry);
    for (; next?.key === key; { value: next } = await traces.next()) builder.add(decodeKeyEvidence(next.bytes));
    return [key, builder.result];
  };
  for await (const page of newestEntries(survey.level, RECORD_PREFIX))
    for (const entry of page) {
      const key = entry.key.slice(RECORD_PREFIX.length);
      while ((next?.key ?? LAST_KEY) < key) yield copyOf(next!.key);
      yield copyOf(key, entry);
    }
  while (next !== undefined) yield copyOf(next.key);
}

class CopyBuilder {
  #copy: SalvagedCopy;
  /** Whether LevelDB's entry is readable and holds every change up to the checkpoint. */
  readonly #isIntact: boolean;

  constructor(
    private readonly survey: SourceSurvey,
    records: StoredRecords,
    key: ByteKey,
    private readonly entry: NewestEntry | undefined,
  ) {
    const stored = entry?.value && records.read(key, entry.value);
    const isCurrent = !(entry?.mayBeHidden ?? survey.gaps.has(key));
    this.#isIntact = isCurrent && stored?.unread === undefined;
    this.#copy = { ...stored, isCertain: isCurrent && survey.lastMissing <= survey.checkpoint };
  }

  add(trace: KeyEvidence): void {
    const { checkpoint, lastMissing } = this.survey;
    if (trace.kind === 'indexed') {
      if (this.entry === undefined) this.#copy = { ...this.#copy, unread: NO_BALLOT };
    } else if (trace.kind === 'unlinked') {
      if (this.#isIntact && this.#copy.isCertain) return;
      const record = decodeRecord(trace.content);
      if (compareBallots(record.accepted, acceptedBallotOf(this.#copy)) > 0)
        this.#copy = { ...this.#copy, record, isUnlinked: true };
    } else if (trace.position > checkpoint || !this.#isIntact)
      this.#copy = applyWalChange(this.#copy, decodeWalChange(trace), trace.position > lastMissing);
  }

  /** An unreadable record no longer matters if the same or a newer one was found elsewhere. */
  get result(): SalvagedCopy {
    const copy = this.#copy;
    if (copy.unread === undefined) return copy;
    if (isNoBallot(copy.unread)) return { ...copy, isCertain: false };
    // A record found only in a value file cannot replace the unreadable one, because no checksum confirms its key.
    const isFound = copy.isUnlinked !== true && compareBallots(acceptedBallotOf(copy), copy.unread) >= 0;
    if (isFound) return { ...copy, unread: undefined };
    return copy.isUnlinked === true ? { ...copy, isCertain: false } : copy;
  }
}
