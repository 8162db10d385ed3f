/** Compares the range reads of the WAL-backed store, and their parts, with simple models. */
import test from 'ava';
import type { ReplicaRecord } from '../../../src/core/register/register.js';
import type { KeyRange } from '../../../src/core/scan/key-range.js';
import { SortedKeys } from '../../../src/core/scan/sorted-keys.js';
import type { LoggedStore, RangePage, StoreChange } from '../../../src/ports/store.js';
import { recordOf, TIME } from '../../conformance/records.js';
import { clockOf, MachineClock } from '../../sim/cluster/sim-clock.js';
import { SimDisk } from '../../sim/cluster/sim-disk.js';
import { TimingScheduler } from '../../sim/cluster/timing-scheduler.js';
import { Prng } from '../../sim/plan/prng.js';
import { NULL_OBSERVER } from '../../sim/checkers/observer.js';

const nothing = (): void => undefined;
const LOG = { debug: nothing, info: nothing, warn: nothing, error: nothing };

/** Returns keys in UTF-8 order, in which U+FFFF precedes the emoji, unlike in JavaScript's order. */
function sortedKeys(perPrefix: number): string[] {
  return ['a', '\uffff', '😀'].flatMap((prefix) =>
    Array.from({ length: perPrefix }, (_, index) => prefix + String(index).padStart(5, '0')),
  );
}

/** Returns a random range and its keys in scan order. */
function drawRange(keys: readonly string[], random: Prng): { range: KeyRange; within: string[] } {
  const [from, to] = [0, 1].map(() => (random.chance(0.4) ? undefined : random.below(keys.length)));
  const range = { from: keys[from ?? -1] ?? '', to: keys[to ?? -1] ?? '', reverse: random.chance(0.5) };
  const within = keys.slice(from, to);
  return { range, within: range.reverse ? within.reverse() : within };
}

test('sorted keys list any range in either direction, across chunks and with repeated and deleted keys', (t) => {
  const [keys, random] = [sortedKeys(600), new Prng(1, 'sorted')];
  const [sorted, added] = [new SortedKeys(), new Set<string>()];
  for (let round = 0; round < 300; round += 1) {
    const { range, within } = drawRange(keys, random);
    const limit = random.pick([1, 7, 300, 5_000]);
    t.is(
      sorted.within(range, limit).join(),
      within
        .filter((key) => added.has(key))
        .slice(0, limit)
        .join(),
    );
    for (let count = random.below(20); count > 0; count -= 1) {
      const key = random.pick(keys);
      sorted.add(key);
      added.add(key);
    }
    for (const key of round % 50 === 49 ? keys.slice(0, 900) : [random.pick(keys)])
      if (sorted.delete(key) !== added.delete(key)) t.fail(key);
    sorted.sort(random.below(10));
  }
});

/** A store on a simulated disk, and the history of its completed writes. */
class Machine {
  readonly #scheduler = new TimingScheduler();
  readonly #disk: SimDisk;
  #host = { dead: false, paused: false, keep: nothing };
  #store!: LoggedStore;
  #time = 0;
  /** The ballot time of each key's record, or 0 if it was removed, after each write. */
  readonly history = new Map<string, number[]>();

  constructor(seed: number, segmentBytes: number) {
    const speed = { writeMs: 1, readMs: seed % 2 === 0 ? 0.1 : 20, storeMs: 5 };
    this.#disk = new SimDisk('n1', this.#scheduler, new Prng(seed, 'disk'), speed, segmentBytes, NULL_OBSERVER);
    this.#open();
  }

  restart(): void {
    this.#host.dead = true;
    this.#disk.crash();
    this.#host = { ...this.#host, dead: false };
    this.#open();
  }

  runUntil(isDone: () => boolean): void {
    while (!isDone()) this.#scheduler.next()!.run();
  }

  write(keys: readonly string[], isRemoval: boolean): void {
    const time = (this.#time += 1);
    const record: ReplicaRecord | null = isRemoval ? null : recordOf({}, time);
    const records = keys.map((key): StoreChange => {
      const times = this.history.get(key) ?? [0];
      this.history.set(key, [...times, isRemoval ? 0 : time]);
      return { key, record, overwrites: !isRemoval && times.at(-1) !== 0 };
    });
    let isWritten = false;
    this.#store.write({ records, metadata: [] }, () => (isWritten = true));
    this.runUntil(() => isWritten);
  }

  /** Calls `meanwhile` once the read has started. */
  read(range: KeyRange, limit: number, meanwhile: () => void): RangePage {
    const pages: RangePage[] = [];
    this.#store.headers(range, { limit, selects: () => true }, (_, { entries, through }) =>
      pages.push({ entries: entries.map(({ key, record }) => ({ key, record: record! })), through }),
    );
    meanwhile();
    this.runUntil(() => pages.length > 0);
    return pages[0]!;
  }

  #open(): void {
    const clock = clockOf(new MachineClock(this.#scheduler, 0), this.#host);
    const before = this.#store;
    this.#disk.open(this.#host, { clock, log: LOG, policy: 'PC/EC' }, (store) => (this.#store = store));
    this.runUntil(() => this.#store !== before);
  }
}

test('a range read sees every completed write, during checkpoints and concurrent writes and after restarts', (t) => {
  const keys = sortedKeys(8);
  for (let seed = 1; seed <= 12; seed += 1) {
    const random = new Prng(seed, 'range');
    const machine = new Machine(seed, [1, 2_000, 1e6][seed % 3]!);
    const write = (): void => {
      for (let count = random.below(4); count > 0; count -= 1)
        machine.write([...new Set([random.pick(keys), random.pick(keys)])], random.chance(0.3));
    };
    for (let round = 0; round < 100; round += 1) {
      write();
      if (random.chance(0.03)) machine.restart();
      const { range, within } = drawRange(keys, random);
      const limit = random.pick([1, 3, 50]);
      const before = new Map(machine.history);
      const { entries, through } = machine.read(range, limit, write);
      const covered = through === null ? within : within.slice(0, within.indexOf(through) + 1);
      const times = new Map(entries.map(({ key, record }) => [key, record.accepted.time - TIME]));
      const wrong = covered.filter((key) => {
        const possible = (machine.history.get(key) ?? [0]).slice((before.get(key)?.length ?? 1) - 1);
        return !possible.includes(times.get(key) ?? 0);
      });
      const where = `seed ${seed}, round ${round}`;
      t.deepEqual(wrong, [], where);
      t.is(entries.map(({ key }) => key).join(), covered.filter((key) => times.has(key)).join(), where);
      t.true(entries.length <= limit && (through === null || covered.length > 0), where);
    }
  }
});

test('a range read finds its keys among more unflushed keys than are sorted in one step', (t) => {
  const [keys, machine] = [sortedKeys(3_000), new Machine(2, 1e7)];
  machine.write([...keys].reverse(), false);
  const { entries, through } = machine.read({ from: '', to: '', reverse: true }, 3, nothing);
  t.deepEqual([entries.map(({ key }) => key), through], [keys.slice(-3).reverse(), keys.at(-3)]);
});
