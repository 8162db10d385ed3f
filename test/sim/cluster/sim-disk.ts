/**
 * A simulated disk that survives process restarts. A crash can lose unsynced writes and tear the last write-ahead log
 * (WAL) entry. The disk derives the durable state by decoding WAL writes, independently of the node's recovery code.
 */
import { isDeepStrictEqual } from 'node:util';
import { crc32 } from 'node:zlib';
import { recordCodec } from '../../../src/adapters/disk/record-codec.js';
import { replicationCodec } from '../../../src/adapters/wire/replication-codec.js';
import { entriesIn, type LogEntry } from '../../../src/core/log/entry.js';
import { PayloadReader } from '../../../src/core/log/payload.js';
import { NO_BALLOT, sameBallot, type Ballot } from '../../../src/core/register/ballot.js';
import { isDamaged } from '../../../src/core/register/damaged-record.js';
import { hasComputedWrite } from '../../../src/core/register/operation.js';
import { incarnationAt } from '../../../src/core/register/packed-numbers.js';
import type { ReplicaRecord } from '../../../src/core/register/register.js';
import { readBatch, type LoggedBatch } from '../../../src/node/log/batch-codec.js';
import { STORED_COPY_ENTRY_NAME } from '../../../src/node/log/bulk-copy-loss-check.js';
import { openWalStore, type WalStoreOptions } from '../../../src/node/log/wal-recovery.js';
import {
  floorEntry,
  decodeMetadata,
  METADATA_ENTRIES_MAX,
  type PersistentMetadata,
} from '../../../src/node/replica/persistent-metadata.js';
import { createFrameReplay } from '../../../src/node/replica/owner-path.js';
import type { WalDisk, Segment } from '../../../src/ports/wal-disk.js';
import type {
  MetadataEntry,
  MetadataChange,
  LoggedStore,
  MetadataSpace,
  StoreBatch,
  StoreChange,
} from '../../../src/ports/store.js';
import type { Observer } from '../checkers/observer.js';
import { Violation } from '../checkers/violation.js';
import type { Prng } from '../plan/prng.js';
import { InMemoryMetadata } from './in-memory-metadata.js';
import type { Host, Scheduler } from './scheduler.js';
import { SimRecords, type DiskSpeed } from './sim-records.js';

/** Derives record changes from the replication messages that the write-ahead log stores verbatim. */
function createCheckedReplay(): ReturnType<typeof createFrameReplay> {
  return createFrameReplay({
    ...replicationCodec,
    unpack(bytes) {
      const frame = replicationCodec.unpack(bytes);
      for (const { key, operation } of frame.messages)
        if (operation.mutation.kind === 'increment' || hasComputedWrite(operation.mutation))
          throw new Violation('WAL replay needs no value', `a write of ${key} is logged as an operation`);
      return frame;
    },
  });
}

const FLOOR_NAME = floorEntry(NO_BALLOT).name;

/** The durable contents of a file. */
interface File {
  bytes: Uint8Array;
}

interface Write {
  readonly file: File;
  readonly at: number;
  readonly bytes: Uint8Array;
}

/** A snapshot of a disk. */
export interface DiskCopy {
  readonly files: readonly Uint8Array[];
  readonly records: SimRecords;
  readonly synced: ReadonlyMap<string, ReplicaRecord>;
  readonly metadata: InMemoryMetadata;
  readonly floor: Ballot;
}

export class SimDisk {
  #files: File[] = [];
  readonly #records: SimRecords;
  readonly #frames = createCheckedReplay();
  #writing: Write | undefined;
  #synced = new Map<string, ReplicaRecord>();
  #metadata = new InMemoryMetadata();
  /** Every key ever written, including keys whose records were purged. */
  readonly #keys = new Set<string>();
  readonly hintsSoFar: MetadataEntry[] = [];
  #floor: Ballot = NO_BALLOT;
  /** Whether an in-flight write survives a crash. If undefined, each crash decides at random. */
  keepsUnsynced: boolean | undefined;
  /** False if the disk was restored from a snapshot and the node can detect that. */
  isOriginal = true;

  constructor(
    readonly node: string,
    private readonly scheduler: Scheduler,
    private readonly random: Prng,
    readonly speed: DiskSpeed,
    private readonly segmentBytes: number,
    private readonly observer: Observer,
  ) {
    this.#records = new SimRecords(scheduler, random, speed, (batch) => this.#syncCopied(batch));
  }

  /** The persisted ballot floor: the ballot that any new record on this node must exceed (F in docs/protocol.md). */
  get floor(): Ballot {
    return this.#floor;
  }

  synced(key: string): ReplicaRecord | undefined {
    return this.#synced.get(key);
  }

  metadata(space: MetadataSpace, limit: number): readonly MetadataEntry[] {
    return this.#metadata.list(space, '', '', limit);
  }

  get keys(): Iterable<string> {
    return this.#synced.keys();
  }

  /** Destroys the content of the key's checkpointed record. {@link synced} still returns what the node accepted. */
  damage(key: string): boolean {
    return this.#records.damage(key);
  }

  isDamaged(key: string): boolean {
    return this.#records.isDamaged(key);
  }

  /** Simulates a process crash: the in-flight WAL write is completed or torn. */
  crash(): void {
    const { random, keepsUnsynced } = this;
    const write = this.#writing;
    this.#writing = undefined;
    if (write !== undefined) {
      const isIntact = keepsUnsynced ?? random.chance(0.5);
      this.#put(write, isIntact ? write.bytes.length : random.below(write.bytes.length));
    }
    this.#records.crash(keepsUnsynced ?? random.chance(0.5));
  }

  copy(): DiskCopy {
    const files = this.#files.map(({ bytes }) => bytes.slice());
    const [records, metadata] = [this.#records.copy(), this.#metadata.copy()];
    return { files, records, synced: new Map(this.#synced), metadata, floor: this.#floor };
  }

  /** Restores a snapshot, or wipes the disk if `copy` is undefined. The node must be down. */
  replace(copy: DiskCopy | undefined): void {
    this.#files = copy?.files.map((bytes) => ({ bytes: bytes.slice() })) ?? [];
    this.#records.replace(copy?.records ?? new SimRecords(this.scheduler, this.random, this.speed));
    this.#synced = new Map(copy?.synced);
    this.#metadata = copy?.metadata.copy() ?? new InMemoryMetadata();
    this.#floor = copy?.floor ?? NO_BALLOT;
    this.isOriginal = copy === undefined;
    this.observer.forgot(this.node);
  }

  /** Runs startup recovery. Throws a `Violation` if any durable record is not recovered. */
  open(
    host: Host,
    {
      clock,
      log,
      policy,
      took,
    }: Pick<WalStoreOptions, 'clock' | 'log' | 'took'> & { policy: PersistentMetadata['policyState']['policy'] },
    done: (store: LoggedStore, memory: PersistentMetadata) => void,
  ): void {
    const { random } = this;
    const options = {
      clock,
      log,
      took,
      random,
      codec: recordCodec,
      segmentBytes: this.segmentBytes,
      frames: this.#frames,
    };
    openWalStore({ ...options, store: this.#records.storeFor(host), disk: this.#logFor(host) }, (store) => {
      if (store instanceof Error) throw new Violation('an intact disk opens without errors', store.message);
      const keys = [...this.#keys];
      store.read(keys, (_, records) => {
        keys.forEach((key, index) => this.#compare(key, records[index]));
        store.metadata('meta', '', '', METADATA_ENTRIES_MAX, (_failure, metadata) =>
          done(store, decodeMetadata(metadata, policy)),
        );
      });
    });
  }

  #compare(key: string, found: ReplicaRecord | undefined): void {
    const isSame = isDeepStrictEqual(headerFields(found), headerFields(this.#synced.get(key)));
    if (!isSame) throw new Violation('durable records survive a restart', `${this.node} ${key}`);
  }

  #logFor(host: Host): WalDisk {
    const segmentOf = (file: File): Segment => ({
      read: () => file.bytes,
      write: (at, bytes, done) => {
        const write = { file, at, bytes: bytes.slice() };
        this.#writing = write;
        this.scheduler.after(this.random.around(this.speed.writeMs), host, () => {
          this.#writing = undefined;
          this.#put(write, bytes.length);
          done(null);
        });
      },
    });
    return {
      segments: this.#files.map(segmentOf),
      add: () => {
        const file = { bytes: new Uint8Array(0) };
        this.#files.push(file);
        return segmentOf(file);
      },
      checksum: (bytes) => crc32(bytes),
      close: () => undefined,
    };
  }

  /** Persists the first `length` bytes of a write. */
  #put({ file, at, bytes }: Write, length: number): void {
    if (at + length > file.bytes.length) {
      const longer = new Uint8Array((at + length) * 2);
      longer.set(file.bytes);
      file.bytes = longer;
    }
    file.bytes.set(bytes.subarray(0, length), at);
    const intactEntryIn = (part: Uint8Array): LogEntry | undefined =>
      entriesIn(part, incarnationAt(bytes, 0), (checked) => crc32(checked))[0];
    const isTorn = length < bytes.length;
    const entry = intactEntryIn(isTorn ? file.bytes.subarray(at, at + bytes.length) : bytes);
    // A torn write may leave an older entry intact at the same offset.
    if (entry !== undefined && (!isTorn || entry.position === intactEntryIn(bytes)?.position))
      this.#sync(readBatch(new PayloadReader(entry.payload), recordCodec));
  }

  #sync({ frames, records, metadata }: LoggedBatch): void {
    const before = this.#floor;
    for (const frame of frames)
      this.#keep(
        this.#frames.replay(frame, (key) => this.#synced.get(key)),
        before,
      );
    this.#metadata.change(metadata);
    for (const { space, name, bytes } of metadata)
      if (space === 'hint' && bytes !== null) this.hintsSoFar.push({ name, bytes });
    if (metadata.some(isFloor))
      this.#floor = decodeMetadata(this.metadata('meta', METADATA_ENTRIES_MAX), 'PC/EC').floor;
    this.#keep(records, before);
  }

  /** The pages of a bulk copy are the only changes that become durable without the WAL. */
  #syncCopied({ records, metadata }: StoreBatch): void {
    if (!metadata.some(({ space, name }) => space === 'log' && name === STORED_COPY_ENTRY_NAME)) return;
    for (const { key } of records)
      if (this.#synced.has(key)) throw new Violation('a copied page replaces no record', `${this.node} ${key}`);
    this.#metadata.change(metadata);
    this.#keep(records, this.#floor);
  }

  /**
   * A node logs a damaged record only to change its promise or `maxOpTime`, so the checkers can keep the true state.
   */
  #withContent(key: string, record: ReplicaRecord): ReplicaRecord {
    if (!isDamaged(record)) return record;
    const held = this.#synced.get(key);
    if (held === undefined || !sameBallot(held.accepted, record.accepted))
      throw new Violation('a damaged state is never accepted', `${this.node} ${key}`);
    return { ...record, state: held.state };
  }

  #keep(records: readonly StoreChange[], before: Ballot): void {
    for (const { key, record: written } of records) {
      const record = written && this.#withContent(key, written);
      this.observer.synced(this.node, key, this.#synced.get(key), record, { before, after: this.#floor });
      this.#keys.add(key);
      if (record === null) this.#synced.delete(key);
      else this.#synced.set(key, record);
    }
  }
}

/** The fields that must survive a restart even if the record's content is damaged. */
function headerFields(record: ReplicaRecord | undefined): unknown[] {
  const { promised = NO_BALLOT, accepted = NO_BALLOT, state, maxOpTime } = record ?? {};
  const ballots = [promised, accepted].flatMap(({ time, node, incarnation, sub }) => [time, node, incarnation, sub]);
  return [...ballots, maxOpTime, state?.hasValue, state?.sweepAt];
}

function isFloor({ space, name }: MetadataChange): boolean {
  return space === 'meta' && name === FLOOR_NAME;
}

/** Returns every value stored on these disks, as text. */
export function valuesOn(disks: readonly SimDisk[]): Set<string> {
  const values = new Set<string>();
  for (const disk of disks) {
    for (const key of disk.keys) {
      const value = disk.synced(key)?.state?.value;
      if (value != null) values.add(Buffer.from(value).toString('utf8'));
    }
  }
  return values;
}
