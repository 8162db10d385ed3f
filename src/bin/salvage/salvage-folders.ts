/** Merges the readable records of stopped nodes into a backup, and reports the rest. */
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { generateBackupFiles } from '../../adapters/backup/backup-files.js';
import { saveBackup } from '../../adapters/backup/backup-folder.js';
import type { BackupEntry, BackupPages } from '../../adapters/backup/part-files.js';
import { encodeRecord } from '../../adapters/disk/record-codec.js';
import { ALL_KEYS, SpanSet, textKey, type ByteKey, type KeySpan } from '../../adapters/salvage/byte-keys.js';
import { KeySorter } from '../../adapters/salvage/key-sorter.js';
import { StoredRecords } from '../../adapters/salvage/stored-records.js';
import { isIdempotencyRecordKey, isReservedKey } from '../../core/idempotency/idempotency-record.js';
import { USERS_KEY } from '../../core/access/permissions.js';
import type { Membership } from '../../core/placement/ring.js';
import { IDEMPOTENCY_RECORDS } from '../../core/scan/key-range.js';
import { slotKey, slotNumber } from '../../core/transaction/slot.js';
import type { Progress } from '../terminal/progress.js';
import { SalvagedIdempotency } from './salvaged-idempotency.js';
import { IntentResolver } from './intent-resolver.js';
import type { SalvagedCopy } from './salvaged-copy.js';
import { CopySpool } from './copy-spool.js';
import { ReplicaVote, type ChosenRecord, type SalvageSource } from './replica-vote.js';
import { copiesOf } from './source-reader.js';
import { surveySource, type Damage } from './source-survey.js';

export interface SourceFolder {
  readonly folder: string;
  readonly node: string;
}

/** A `lost` key is not in the backup. An `outdated` one is, but a newer value or a deletion may be unreadable. */
export interface AffectedKey {
  readonly kind: 'lost' | 'outdated';
  readonly key: string;
}

interface SalvageOptions {
  readonly sources: readonly SourceFolder[];
  readonly cluster: string;
  /** The backup folder. */
  readonly to: string;
  /** An existing folder for temporary files. */
  readonly scratch: string;
  readonly onListed: (listed: AffectedKey) => void;
  readonly progress: (title: string, total: number | undefined, unit: string) => Progress;
}

export interface SalvageResult {
  readonly keys: number;
  /** The ranges in which further keys may be lost. */
  readonly spans: readonly KeySpan[];
  readonly damage: readonly (Damage & { readonly folder: string })[];
  readonly membership: Membership | undefined;
  /** Whether the users and their permissions may be lost or outdated. */
  readonly areUsersInDoubt: boolean;
  /** Whether idempotency records may be lost or outdated. */
  readonly areOpIdsInDoubt: boolean;
}

interface SpooledSource extends SalvageSource {
  readonly spool: CopySpool;
  readonly damage: readonly Damage[];
}

const PAGE_BYTES = 1024 * 1024;

export async function salvageFolders(options: SalvageOptions): Promise<SalvageResult> {
  const sources: SpooledSource[] = [];
  for (const source of options.sources)
    sources.push(await spoolSource(source, join(options.scratch, `source${sources.length}`), options));
  const vote = new ReplicaVote(sources);
  using idempotency = new SalvagedIdempotency();
  const merge = new SourceMerger(sources, vote, idempotency, options.onListed);
  const progress = options.progress(`write ${options.to}`, undefined, 'keys');
  const contents = {
    cluster: options.cluster,
    entries: merge.pages(progress),
    overrides: merge.idempotencyRecords(),
    clock: () => merge.clock,
    hasIdempotencyRecords: () => true,
  };
  await saveBackup(options.to, generateBackupFiles({ ...contents, missing: new Set() })).finally(() => progress.stop());
  const damage = options.sources.flatMap(({ folder }, index) => {
    const problem = vote.outdated[index];
    const all = [...sources[index]!.damage, ...(problem === undefined ? [] : [{ file: '.', problem }])];
    return all.map((one) => ({ folder, ...one }));
  });
  // Reserved keys sort first.
  const spans = vote.doubtfulSpans.filter(({ to }) => to !== '' && !isReservedKey(to));
  const { keys, areUsersInDoubt } = merge;
  const areOpIdsInDoubt =
    idempotency.isInDoubt ||
    vote.doubtfulSpans.some(({ from, to }) => from < IDEMPOTENCY_RECORDS.to && to >= IDEMPOTENCY_RECORDS.from);
  return { keys, spans, damage, membership: vote.membership, areUsersInDoubt, areOpIdsInDoubt };
}

async function spoolSource(
  { folder, node }: SourceFolder,
  scratchPrefix: string,
  { progress: start }: SalvageOptions,
): Promise<SpooledSource> {
  let checking: Progress | undefined;
  const survey = await surveySource(folder, (done, total) =>
    (checking ??= start(`check ${folder}`, total, 'tables')).update(done),
  ).finally(() => checking?.stop());
  const records = new StoredRecords(join(folder, 'store'));
  const [spool, sorter] = [new CopySpool(scratchPrefix), new KeySorter(scratchPrefix)];
  const reading = start(`read ${folder}`, undefined, 'keys');
  async function* needed(): AsyncGenerator<[ByteKey, SalvagedCopy]> {
    let count = 0;
    for await (const [key, copy] of copiesOf(survey, records, sorter)) {
      const isNeeded = !isReservedKey(key) || key === USERS_KEY || isIdempotencyRecordKey(key);
      if (!isNeeded && slotNumber(key) === undefined) continue;
      reading.update((count += 1));
      yield [key, copy];
    }
  }
  try {
    await spool.write(needed());
  } finally {
    reading.stop();
    records.close();
    await sorter.close();
  }
  await rm(scratchPrefix, { recursive: true });
  const { metadata, wal, lastMissing, checkpoint } = survey;
  const unread = [...records.unreadByFile].map(([name, count]) => ({
    file: join('store', name),
    problem: `${count} ${count === 1 ? 'record is' : 'records are'} unreadable`,
  }));
  const gaps = lastMissing > checkpoint ? new SpanSet([ALL_KEYS]) : survey.gaps;
  const position = wal.entries.at(-1)?.position ?? 0;
  return { node, metadata, gaps, position, spool, damage: [...survey.damage, ...unread] };
}

class SourceMerger {
  keys = 0;
  /**
   * The backup's timestamp, in microseconds. Restored nodes reject ballots up to this time, so it must be at least as
   * late as every tombstone that the backup omits.
   */
  clock = Date.now() * 1_000;
  areUsersInDoubt: boolean;
  readonly #intentResolver = new IntentResolver((slot) => this.#chooseForUnseenKey(slotKey(slot)).isInDoubt);

  constructor(
    private readonly sources: readonly SpooledSource[],
    private readonly vote: ReplicaVote,
    private readonly idempotency: SalvagedIdempotency,
    private readonly onListed: SalvageOptions['onListed'],
  ) {
    this.areUsersInDoubt = this.#chooseForUnseenKey(USERS_KEY).isInDoubt;
    for (const { metadata } of sources) this.clock = Math.max(this.clock, metadata.floor.time);
  }

  async *pages(progress: Progress): AsyncGenerator<BackupEntry[]> {
    const spools = this.sources.map(({ spool }) => spool);
    const page: BackupEntry[] = [];
    for (let bytes = 0; ;) {
      for (const spool of spools) if (spool.needsLoad) await spool.load();
      const [key] = spools.flatMap(({ nextKey }) => nextKey ?? []).sort();
      if (key === undefined) break;
      const copies = spools.map((spool) => (spool.nextKey === key ? spool.take() : undefined));
      const entry = this.#entryOf(textKey(key), this.vote.choose(key, copies));
      if (entry === undefined) continue;
      page.push(entry);
      if ((bytes += entry.record.length) < PAGE_BYTES) continue;
      progress.update(this.keys);
      yield page.splice(0);
      bytes = 0;
    }
    yield page;
  }

  /** Call this after {@link pages}. */
  async *idempotencyRecords(): BackupPages {
    for (const entry of this.idempotency.entries(this.#intentResolver)) yield [entry];
  }

  #entryOf(key: string, chosen: ChosenRecord): BackupEntry | undefined {
    this.clock = Math.max(this.clock, chosen.record?.accepted.time ?? 0, chosen.record?.maxOpTime ?? 0);
    if (this.idempotency.add(key, chosen) || this.#intentResolver.addSlot(key, chosen)) return undefined;
    const { record, isInDoubt, hasUnread } = this.#intentResolver.resolve(key, chosen);
    if (key === USERS_KEY) this.areUsersInDoubt = isInDoubt;
    else if (isInDoubt && (record !== undefined || hasUnread))
      this.onListed({ kind: record ? 'outdated' : 'lost', key });
    if (record !== undefined && key !== USERS_KEY) this.keys += 1;
    return record && { key, record: encodeRecord(record).slice() };
  }

  #chooseForUnseenKey(key: ByteKey): ChosenRecord {
    return this.vote.choose(
      key,
      Array.from(this.sources, () => undefined),
    );
  }
}
