/** Builds each compared workload from a store's calls, so that all stores get the same keys, values and checks. */
import { SeededRandom } from '../../chaos/measure/seeded-random.js';
import type { Operations } from '../../chaos/measure/closed-loop.js';
import { KeySequence } from '../load/key-sequence.js';
import { KeySpace } from '../load/key-space.js';
import { SCANNED_ITEMS_MAX } from '../load/operations.js';
import { preload } from '../load/preload.js';
import { IncompressibleValues, scatteredKey } from '../load/random-data.js';
import { workloadNamed } from '../load/workloads.js';
import { DEFAULT_VALUE_BYTES } from '../plan.js';
import { LARGE_VALUE_BYTES, PAGE_ITEMS, type ComparedName } from '../load/compared-workloads.js';
import type { Range, Read, StoreCalls, Write } from './store.js';

const SCAN_PAGE_ITEMS = 1_000;
const LARGE_KEYS = 2_000;
const LIGHT_KEYS = 50;
const CHECKED_KEY = 'settings';

const anyResult = (): boolean => true;
const isTrue = (result: unknown): boolean => result === true;

interface StoreLoadOptions {
  readonly largeValueBytes?: number | undefined;
  /** The numbers that this load uses for new keys and operation IDs. Default: all, from 0. */
  readonly serials?: { readonly first: number; readonly stride: number };
}

export class StoreLoad {
  readonly #space: KeySpace;
  readonly #values: IncompressibleValues;
  readonly #largeValues: IncompressibleValues;
  readonly #random: SeededRandom;
  readonly #uniform: KeySequence;
  readonly #zipfian: KeySequence;
  /** Makes new keys and operation IDs unique across rounds. */
  #serial: number;
  readonly #stride: number;
  #putChecked: Write | undefined;

  /** @param keys - The number of preloaded keys. */
  constructor(
    private readonly store: StoreCalls,
    private readonly keys: number,
    seed: number,
    { largeValueBytes = LARGE_VALUE_BYTES, serials = { first: 0, stride: 1 } }: StoreLoadOptions = {},
  ) {
    this.#serial = serials.first;
    this.#stride = serials.stride;
    this.#space = new KeySpace(keys, DEFAULT_VALUE_BYTES);
    this.#values = new IncompressibleValues(DEFAULT_VALUE_BYTES, seed);
    this.#largeValues = new IncompressibleValues(largeValueBytes, seed);
    this.#random = new SeededRandom(seed);
    this.#uniform = new KeySequence(this.#space, 'uniform', seed);
    this.#zipfian = new KeySequence(this.#space, 'zipfian', seed);
  }

  async preload(): Promise<void> {
    await preload(this.#space, (key) => this.#insert(key));
    this.#putChecked = await this.store.putIfUnchanged?.(CHECKED_KEY);
  }

  operations(name: ComparedName): Operations {
    const { put, putOnce, get, getLinearizable } = this.store;
    const [keys, values] = [this.#uniform, this.#values];
    const writes = (start: Operations['start']): Operations => ({ start, isRight: anyResult });
    const checked = (start: () => Promise<boolean>): Operations => ({ start, isRight: isTrue });
    const workloads: Record<ComparedName, () => Operations> = {
      'put-quorum': () => writes(() => put(keys.next(), values.next())),
      'put-new': () => writes(() => put(scatteredKey(this.#nextSerial()), values.next())),
      'put-op-id': () => writes(() => putOnce(keys.next(), values.next(), scatteredKey(this.#nextSerial()))),
      'commit-two': () => writes(() => this.#putBoth()),
      'commit-checked': () =>
        writes(() => this.#putChecked!(this.#space.name(this.#nextSerial() % this.keys), values.next())),
      'put-16k': () => writes(() => put(`large-${this.#random.below(LARGE_KEYS)}`, this.#largeValues.next())),
      'get-quorum': () => this.#reads(getLinearizable!),
      'get-one': () => this.#reads(get),
      page: () => checked(() => this.#page(this.#random.below(Math.max(1, this.keys - PAGE_ITEMS)), PAGE_ITEMS)),
      'full-scan': () => checked(async () => (await this.#scan()) === this.keys),
      'ycsb-a': () => checked(() => this.#readOrUpdate(workloadNamed('ycsb-a').reads)),
      'ycsb-b': () => checked(() => this.#readOrUpdate(workloadNamed('ycsb-b').reads)),
      'ycsb-e': () => checked(() => this.#scanOrInsert(workloadNamed('ycsb-e').scans)),
    };
    return workloads[name]();
  }

  /** Returns a random mix of 70 % linearizable gets, 20 % overwrites and 10 % inserts. */
  openLoopMix(): Operations {
    const [get, overwrite, insert] = [
      this.operations('get-quorum'),
      this.operations('put-quorum'),
      this.operations('put-new'),
    ];
    const start = async (): Promise<boolean> => {
      const draw = this.#random.unit();
      const chosen = draw < 0.7 ? get : draw < 0.9 ? overwrite : insert;
      return chosen.isRight(await chosen.start());
    };
    return { start, isRight: isTrue };
  }

  /** Returns an even mix of puts and linearizable gets, on keys that no other workload uses. */
  lightMix(): Operations {
    const { put, getLinearizable } = this.store;
    const start = (): Promise<unknown> => {
      const key = `light-${this.#random.below(LIGHT_KEYS)}`;
      return this.#random.unit() < 0.5 ? put(key, this.#values.next()) : getLinearizable!.start(key);
    };
    return { start, isRight: anyResult };
  }

  #nextSerial(): number {
    this.#serial += this.#stride;
    return this.#serial - this.#stride;
  }

  /** Takes the keys in turn, so that the transactions in flight share none. */
  #putBoth(): Promise<unknown> {
    const half = Math.floor(this.keys / 2);
    const first = this.#nextSerial() % half;
    return this.store.putBoth!(this.#space.name(first), this.#space.name(half + first), this.#values.next());
  }

  #reads({ start, valueOf }: Read): Operations {
    return { start: () => start(this.#uniform.next()), isRight: (result) => this.#isValue(valueOf(result)) };
  }

  async #readOrUpdate(readShare: number): Promise<boolean> {
    const { put, get, getLinearizable: read = get } = this.store;
    const key = this.#zipfian.next();
    if (this.#random.unit() < readShare) return this.#isValue(read.valueOf(await read.start(key)));
    await put(key, this.#values.next());
    return true;
  }

  async #scanOrInsert(scanShare: number): Promise<boolean> {
    if (this.#random.unit() < scanShare)
      return this.#page(this.#zipfian.nextIndex(), 1 + this.#random.below(SCANNED_ITEMS_MAX));
    await this.#insert(this.#space.name(this.#space.take()));
    return true;
  }

  #insert(key: string): Promise<unknown> {
    const { put, putIndexed = put } = this.store;
    return putIndexed(key, this.#values.next());
  }

  /** The range has a near end, because etcd counts all keys of a range whatever the limit is. */
  async #page(first: number, limit: number): Promise<boolean> {
    const found = await this.store.page!(this.#range(first, first + SCANNED_ITEMS_MAX), limit);
    const isComplete = found.length >= Math.min(limit, this.keys - first) && found.length <= limit;
    return isComplete && found.every((value) => this.#isValue(value));
  }

  /** Counts the preloaded keys. Keys that other workloads insert are outside the range. */
  async #scan(): Promise<number> {
    const { scan, page } = this.store;
    if (scan !== undefined) return scan(this.#range(0, this.keys));
    let count = 0;
    for (let first = 0; first < this.keys; first += SCAN_PAGE_ITEMS)
      count += (await page!(this.#range(first, Math.min(this.keys, first + SCAN_PAGE_ITEMS)), SCAN_PAGE_ITEMS)).length;
    return count;
  }

  #range(first: number, end: number): Range {
    return { from: this.#space.name(first), to: this.#space.name(end) };
  }

  #isValue(value: Uint8Array | null | undefined): boolean {
    return value?.length === this.#values.bytes;
  }
}
