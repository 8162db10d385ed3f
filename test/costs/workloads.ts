/** The calls whose costs are counted. Call number `n` has its own keys, and its result is checked. */
import { deepStrictEqual, ok, strictEqual } from 'node:assert';
import { createHash } from 'node:crypto';
import type { Client } from '../../src/client/client.js';
import { Ring } from '../../src/core/placement/ring.js';
import { SLOT_COUNT, slotKey } from '../../src/core/transaction/slot.js';
import { CLUSTER } from './counted-cluster.js';

export type Step = (client: Client, n: number) => Promise<unknown>;
type Keys = 'new' | 'cached' | 'uncached';

export interface Workload {
  readonly name: string;
  readonly keys: Keys;
  readonly callers: number;
  readonly calls: number;
  /** Creates the keys of a call. */
  readonly fill: Step;
  /** How often `fill` runs. Default: once per call. */
  readonly fills?: number;
  /** Runs before the counting, and after any restart. */
  readonly warmUp?: Pick<Workload, 'callers' | 'calls' | 'call'>;
  readonly call: Step;
  /** Reads a write back after the counting. */
  readonly verify?: Step;
}

type Call = Omit<Workload, 'name' | 'keys' | 'callers' | 'calls'>;

const ANY: readonly Keys[] = ['new', 'cached', 'uncached'];
const EXISTING: readonly Keys[] = ['cached', 'uncached'];
const SCAN_KEYS = 2_000;

const key = (n: number, prefix = 'k'): string => `${prefix}/${String(n).padStart(7, '0')}`;
const randomBytes = (seed: string, outputLength: number): Buffer =>
  createHash('shake128', { outputLength }).update(seed).digest();
const oldValue = (n: number, bytes = 100): Buffer => randomBytes(`old ${n}`, bytes);
const newValue = (n: number, bytes = 100): Buffer => randomBytes(`new ${n}`, bytes);
const fill: Step = (client, n) => client.put(key(n), oldValue(n));

function expectValue({ value }: { readonly value?: unknown }, expected: Buffer): void {
  ok(value instanceof Uint8Array && expected.equals(value), 'a read has returned a wrong value');
}

function put(bytes: number, options: (n: number) => Parameters<Client['put']>[2] = () => ({})): Call {
  return {
    fill: (client, n) => client.put(key(n), oldValue(n, bytes)),
    call: (client, n) => client.put(key(n), newValue(n, bytes), options(n)),
    verify: async (client, n) => expectValue(await client.get(key(n)), newValue(n, bytes)),
  };
}

function get(level: 'ONE' | 'QUORUM'): Call {
  return { fill, call: async (client, n) => expectValue(await client.get(key(n), { level }), oldValue(n)) };
}

const RING = new Ring(CLUSTER);
const SLOT_PRIMARIES = Array.from({ length: SLOT_COUNT }, (_, slot) => RING.replicasOf(slotKey(slot))[0]!).sort();

/**
 * The first use of a transaction slot costs extra. The SDK takes the slots of the first key's primary replica in turn,
 * so these commits use each slot once.
 */
const useSlot: Step = (client, n) => {
  let first = key(n, 'v');
  while (RING.replicasOf(first)[0] !== SLOT_PRIMARIES[n]) first += '+';
  return client.atomic().put(first, n).put(key(n, 'w'), n).commit();
};

const COMMIT: Call = {
  fill: (client, n) => Promise.all(['a', 'b'].map((prefix) => client.put(key(n, prefix), oldValue(n)))),
  warmUp: { callers: 256, calls: SLOT_COUNT, call: useSlot },
  call: (client, n) => client.atomic().put(key(n, 'a'), newValue(n)).put(key(n, 'b'), newValue(n)).commit(),
  verify: async (client, n) => {
    for (const prefix of ['a', 'b']) expectValue(await client.get(key(n, prefix)), newValue(n));
  },
};

const DELETE: Call = {
  fill,
  call: (client, n) => client.delete(key(n)),
  verify: async (client, n) => strictEqual((await client.get(key(n))).value, undefined),
};

const INCREMENT: Call = {
  fill: (client, n) => client.increment(key(n), n + 1),
  call: async (client, n) => strictEqual((await client.increment(key(n))).value, n + 2),
};

function expectItems(items: readonly { key: string; value: unknown }[], first: number, length: number): void {
  deepStrictEqual(
    items.map((item) => item.key),
    Array.from({ length }, (_, at) => key(first + at)),
  );
  for (const at of [0, length - 1]) expectValue(items[at]!, oldValue(first + at));
}

/** Reads the first half of the 100 keys with a prefix. */
const readPage: Step = async (client, n) => {
  const first = (n * 100) % SCAN_KEYS;
  expectItems((await client.page({ prefix: key(first).slice(0, -2), limit: 50 })).items, first, 50);
};

const readAll: Step = async (client) => {
  const items = [];
  for await (const item of client.scan({ prefix: 'k/' })) items.push(item);
  expectItems(items, 0, SCAN_KEYS);
};

/** Keys count as cached for a range read once the same range has been read. */
function rangeRead(name: string, call: Step, keys: Keys, callers: number, calls: number): Workload {
  return {
    name,
    keys,
    callers,
    calls,
    fill,
    fills: SCAN_KEYS,
    call,
    ...(keys === 'cached' && { warmUp: { callers, calls, call } }),
  };
}

function oneCaller(name: string, keys: Keys, call: Call): Workload {
  return { name, keys, callers: 1, calls: 100, ...call };
}

function rows(name: string, states: readonly Keys[], call: Call): Workload[] {
  return states.flatMap((keys) => [oneCaller(name, keys, call), { name, keys, callers: 256, calls: 500, ...call }]);
}

/** Makes no call, so all of its counts must be zero. */
export const IDLE: Workload = {
  name: 'idle',
  keys: 'cached',
  callers: 1,
  calls: 1,
  fill,
  call: () => Promise.resolve(),
};

export const WORKLOADS: readonly Workload[] = [
  ...rows('put', ANY, put(100)),
  ...rows('put of 16 KiB', ['new', 'cached'], put(16_384)),
  oneCaller('put of 16 KiB', 'uncached', put(16_384)),
  ...rows(
    'idempotent put',
    ANY,
    put(100, (n) => ({ opId: randomBytes(`id ${n}`, 18).toString('hex') })),
  ),
  ...rows('two-key commit', ANY, COMMIT),
  oneCaller(
    'put at ONE',
    'cached',
    put(100, () => ({ level: 'ONE' })),
  ),
  oneCaller('delete', 'cached', DELETE),
  oneCaller('increment', 'cached', INCREMENT),
  ...rows('get at QUORUM', EXISTING, get('QUORUM')),
  oneCaller('get at ONE', 'cached', get('ONE')),
  rangeRead('page of 50', readPage, 'cached', 1, 100),
  rangeRead('page of 50', readPage, 'cached', 256, 500),
  rangeRead('page of 50', readPage, 'uncached', 1, SCAN_KEYS / 100),
  rangeRead('full scan', readAll, 'cached', 1, 2),
  rangeRead('full scan', readAll, 'uncached', 1, 1),
];
