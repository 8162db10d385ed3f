/** A real replica with its Merkle index on a simulated disk. */
import { recordCodec } from '../../../src/adapters/disk/record-codec.js';
import { replicationCodec } from '../../../src/adapters/wire/replication-codec.js';
import { NO_BALLOT } from '../../../src/core/register/ballot.js';
import { emptyRecord, type ReplicaRecord } from '../../../src/core/register/register.js';
import { Ring } from '../../../src/core/placement/ring.js';
import { MerkleIndex } from '../../../src/node/repair/merkle-index.js';
import { Replica } from '../../../src/node/replica/replica.js';
import type { CoordinatorContext } from '../../../src/node/requests/coordinator-context.js';
import type { LoggedStore, MetadataChange, MetadataEntry, StoreChange } from '../../../src/ports/store.js';
import { ballotAt, promiseOnly, recordOf, tombstone } from '../../conformance/records.js';
import { checkSavedSummary } from '../../sim/checkers/saved-summary.js';
import { clockOf, MachineClock } from '../../sim/cluster/sim-clock.js';
import { SimDisk } from '../../sim/cluster/sim-disk.js';
import { TimingScheduler } from '../../sim/cluster/timing-scheduler.js';
import { Prng } from '../../sim/plan/prng.js';
import { NULL_OBSERVER } from '../../sim/checkers/observer.js';

export const nothing = (): void => undefined;
const log = { debug: nothing, info: nothing, warn: nothing, error: nothing };
const RING = new Ring({ nodes: ['n1', 'n2', 'n3'], replicas: 3 });
const self = { node: 'n1', incarnation: ballotAt(1).incarnation };
/** The tests replace records in any order, which only this cause allows. */
const UNCHECKED = 'drop';
export const keysOf = (prefix: string, length: number): string[] => Array.from({ length }, (_, at) => `${prefix}${at}`);

function onFatal(error: Error): never {
  throw error;
}

export class Machine {
  readonly #scheduler = new TimingScheduler();
  readonly random: Prng;
  readonly disk: SimDisk;
  #host = { dead: false, paused: false, keep: nothing };
  #time = 10;
  store!: LoggedStore;
  replica!: Replica;
  index!: MerkleIndex;

  constructor(seed = 1, segmentBytes = 1e8) {
    this.random = new Prng(seed, 'disk');
    this.disk = new SimDisk(
      'n1',
      this.#scheduler,
      this.random,
      { writeMs: 1, readMs: 0.1 },
      segmentBytes,
      NULL_OBSERVER,
    );
    this.restart();
  }

  /** Cuts the power, and checks every record and the summary. Returns whether the node started without a scan. */
  restart(ring = RING): boolean {
    this.#host.dead = true;
    this.disk.crash();
    this.#host = { dead: false, paused: false, keep: nothing };
    const clock = clockOf(new MachineClock(this.#scheduler, 0), this.#host);
    const store = this.until<LoggedStore>((done) => this.disk.open(this.#host, { clock, log, policy: 'PC/EC' }, done));
    checkSavedSummary(store, this.disk, () => ring);
    const replica = new Replica({
      self,
      clock,
      store,
      log,
      onFatal,
      recordCodec,
      ownerWriteCodec: replicationCodec,
      random: this.random,
      cacheBytesMax: 1e5,
      floor: ballotAt(1),
      piggyback: () => undefined,
    });
    const context = { self, clock, replica } as CoordinatorContext;
    const throttle = { run: (work: () => void) => work() };
    const index = new MerkleIndex({ context, ring, store, throttle, onFatal });
    replica.watchedBy({
      changed: (change) => {
        index.trackAhead(change.key, change.after);
        index.changed(change);
      },
      ownerWriteApplied: (step) => index.changed(step),
      late: nothing,
      summarize: () => index.summarize(),
    });
    [this.store, this.replica, this.index] = [store, replica, index];
    index.start();
    return index.forest.isComplete;
  }

  until<T>(begin: (done: (result: T) => void) => void): T {
    const results: T[] = [];
    begin((result) => results.push(result));
    while (results.length === 0) this.#scheduler.next()!.run();
    return results[0]!;
  }

  /** By default, runs until all scans and checkpoints have ended. */
  run(steps = 5_000): this {
    for (let step = 0; step < steps; step += 1) this.#scheduler.next()?.run();
    return this;
  }

  put(keys: readonly string[], record: ReplicaRecord = recordOf({}, ++this.#time)): this {
    let left = keys.length;
    this.until<null>((done) => {
      for (const key of keys)
        this.replica.learn(
          UNCHECKED,
          key,
          () => record,
          () => --left === 0 && done(null),
        );
    });
    return this;
  }

  /** Writes as a release without summaries does. */
  putUnsummarized(records: readonly StoreChange[]): this {
    this.until((done) => this.store.write({ records, metadata: [] }, done));
    return this;
  }

  writeForever(): void {
    const records = [recordOf({}, ++this.#time), tombstone, promiseOnly, emptyRecord(NO_BALLOT)];
    this.replica.learn(
      UNCHECKED,
      `k${this.random.below(40)}`,
      () => records[this.random.below(4)]!,
      () => this.writeForever(),
    );
    // A scan flushes records between checkpoints.
    if (this.random.chance(0.1)) this.store.scan('', 1, nothing);
  }

  saved(prefix: string): readonly MetadataEntry[] {
    return this.until((done) => this.store.metadata('log', prefix, '', 1_000, (_, metadata) => done(metadata)));
  }

  /** Changes the backing store without the WAL. */
  tamper(metadata: readonly MetadataChange[], records: readonly StoreChange[] = []): void {
    const copy = this.disk.copy();
    this.until((done) => copy.records.storeFor(this.#host).write({ records, metadata }, done));
    this.disk.replace(copy);
  }

  /** Counts the keys for which a read finds a record. */
  found(keys: readonly string[]): number {
    return this.until((done) => this.store.read(keys, (_, records) => done(records.filter(Boolean).length)));
  }

  /** Counts the absent keys that a read looks up in the backing store, by planting records there. */
  lookups(keys: readonly string[]): number {
    this.tamper(
      [],
      keys.map((key) => ({ key, record: tombstone })),
    );
    return this.found(keys);
  }
}
