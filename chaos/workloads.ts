/** The client workloads of chaos runs. Each chooses its calls with a seeded random number generator. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { SeededRandom } from './measure/seeded-random.js';
import type { CallOptions } from '../src/client/calls/options.js';
import type { Level } from '../src/core/level.js';
import type { Session } from '../src/client/session/session.js';
import { ACCOUNTS } from './bank/accounts.js';
import { BankCalls } from './bank/calls.js';
import type { Caller, Workload } from './workload.js';
import { ExpiryWorkload } from './expiry-workload.js';

interface WorkloadOptions {
  /** Consistency levels to choose from uniformly. An undefined entry means the policy's default. */
  readonly levels: readonly (Level | undefined)[];
  /** Total timeout of each call, in milliseconds. */
  readonly timeoutMs: number;
  /** Whether the run also has the callers of {@link writersAtOne}. */
  readonly mixesWrites?: boolean;
}

export function makeWorkloadKeys(prefix: string, count: number): string[] {
  return Array.from({ length: count }, (_, index) => `${prefix}-${index}`);
}

function pick<T>(random: SeededRandom, from: readonly T[]): T {
  return from[random.below(from.length)]!;
}

/** Mixes all operation types on a few contended keys, to test linearizability. */
function register({ levels, timeoutMs }: WorkloadOptions): Workload {
  const keys = makeWorkloadKeys('register', 12);
  return {
    name: 'register',
    keys,
    step: async ({ client, random, label }) => {
      const key = pick(random, keys);
      const options = { level: pick(random, levels), timeoutMs };
      const draw = random.unit();
      if (draw < 0.5) return client.get(key, options);
      if (draw < 0.75) return client.put(key, label(), options);
      if (draw < 0.9) return readAndSwap({ client, random, label }, key, timeoutMs);
      if (draw < 0.95) return client.create(key, label(), { timeoutMs });
      return client.delete(key, options);
    },
  };
}

/** Reads at QUORUM and then does a compare-and-set, which needs a majority at any consistency level. */
async function readAndSwap({ client, label }: Caller, key: string, timeoutMs: number): Promise<unknown> {
  const { found, version } = await client.get(key, { level: 'QUORUM', timeoutMs });
  const expect = found ? version : 'absent';
  return client.compareAndSet(key, label(), { expect, timeoutMs });
}

export const COUNTER_PREFIX = 'counter';

/** Increments counters by read and compare-and-set. checkers/counters.ts verifies the totals. */
function counters({ levels, timeoutMs, mixesWrites }: WorkloadOptions): Workload {
  const keys = makeWorkloadKeys(COUNTER_PREFIX, 4);
  return {
    name: 'counters',
    keys,
    step: ({ client, random }) =>
      client.update<number>(pick(random, keys), (count = 0) => count + 1, {
        level: mixesWrites ? pick(random, levels) : 'QUORUM',
        timeoutMs,
      }),
  };
}

const STOCK_KEY = 'stock';
const STOCK_BOUNDS = { min: 0, max: 4 };
/** The distance between the values to which totals are reset, so that a sum shows which reset it follows. */
const RESET_STEP = 1_000_000;

/** Calls `increment`: adds without bounds to the `total` keys, and adds 1 or -1 within bounds to the `stock` key. */
function increments({ levels, timeoutMs }: WorkloadOptions): Workload {
  let resets = 0;
  const keys = [...makeWorkloadKeys('total', 3), STOCK_KEY];
  return {
    name: 'increments',
    keys,
    step: async ({ client, random, label }) => {
      const key = pick(random, keys);
      if (random.unit() < 0.25) return client.get(key, { level: pick(random, levels), timeoutMs });
      const [by, bounds] = key === STOCK_KEY ? [pick(random, [-1, 1]), STOCK_BOUNDS] : [pick(random, [1, 2, 5]), {}];
      if (random.unit() < 0.8) return client.increment(key, by, { ...bounds, timeoutMs });
      // The second call must replay the first, or take its place if that one was not applied.
      const options = { ...bounds, timeoutMs, opId: label() };
      await client.increment(key, by, options).catch(() => undefined);
      return client.increment(key, by, options);
    },
    writeAtOne: ({ client, random }, key) => {
      const value = key === STOCK_KEY ? random.below(STOCK_BOUNDS.max) : (resets += 1) * RESET_STEP;
      return client.put(key, value, { level: 'ONE', timeoutMs });
    },
  };
}

/** Creates, deletes and reads keys, to detect lost creates and deleted values that reappear. */
function deletes({ levels, timeoutMs }: WorkloadOptions): Workload {
  const keys = makeWorkloadKeys('deleted', 16);
  return {
    name: 'deletes',
    keys,
    step: async ({ client, random, label }) => {
      const key = pick(random, keys);
      const options = { level: pick(random, levels), timeoutMs };
      const draw = random.unit();
      if (draw < 0.35) return client.create(key, label(), { timeoutMs });
      if (draw < 0.65) return client.delete(key, options);
      return client.get(key, options);
    },
  };
}

/** Reads and writes only at level ONE, to measure its latency and staleness. */
function latency({ timeoutMs }: WorkloadOptions): Workload {
  return readsAndWrites('latency', makeWorkloadKeys('latency', 16), 0.6, { level: 'ONE', timeoutMs });
}

const LARGE_VALUE_BYTES = 1_024;

/** Reads values that are large enough for the value files. Writes are rare, because each replaces a damaged record. */
function largeValues({ levels, timeoutMs }: WorkloadOptions): Workload {
  const keys = makeWorkloadKeys('large', 120);
  const unwritten = [...keys];
  const padded = ({ random, label }: Caller): string => {
    let value = label();
    // Half of the values are stored compressed.
    if (random.unit() < 0.5) while (value.length < LARGE_VALUE_BYTES) value += random.below(2 ** 30).toString(36);
    return value.padEnd(LARGE_VALUE_BYTES);
  };
  return {
    name: 'large-values',
    keys,
    step: async (caller) => {
      const { client, random } = caller;
      const first = unwritten.pop();
      if (first !== undefined) return client.put(first, padded(caller), { level: 'QUORUM', timeoutMs });
      const key = pick(random, keys);
      const options = { level: pick(random, levels), timeoutMs };
      const draw = random.unit();
      if (draw < 0.99) return client.get(key, options);
      if (draw < 0.995) return client.put(key, padded(caller), options);
      return readAndSwap({ ...caller, label: () => padded(caller) }, key, timeoutMs);
    },
  };
}

/** Number of calls before a caller starts a new session. */
const SESSION_CALLS = 60;

/** Reads and writes at level ONE through sessions, to test read-your-writes and monotonic reads. */
function sessions({ timeoutMs }: WorkloadOptions): Workload {
  const keys = makeWorkloadKeys('session', 8);
  const open = new WeakMap<Caller, { readonly session: Session; left: number }>();
  const options = { level: 'ONE', timeoutMs } as const;
  return {
    name: 'sessions',
    keys,
    step: (caller) => {
      let own = open.get(caller);
      if (own === undefined || own.left === 0) {
        own = { session: caller.client.session(), left: SESSION_CALLS };
        open.set(caller, own);
      }
      own.left -= 1;
      const key = pick(caller.random, keys);
      if (caller.random.unit() < 0.6) return own.session.get(key, options);
      return own.session.put(key, caller.label(), options);
    },
  };
}

/** Transfers money between accounts in transactions, and reads the accounts in snapshots. */
function bank({ timeoutMs, mixesWrites = false }: WorkloadOptions): Workload {
  const calls = new BankCalls(timeoutMs, mixesWrites);
  return {
    name: 'bank',
    keys: calls.keys,
    step: ({ client, random, label }) => calls.next(client, random, label),
    writeAtOne: async ({ client, label }, key) =>
      ACCOUNTS.includes(key) || client.put(key, label(), { level: 'ONE', timeoutMs }),
  };
}

/** All workloads, by their names in scenario files. */
export const WORKLOADS = {
  register,
  counters,
  increments,
  deletes,
  latency,
  sessions,
  bank,
  'large-values': largeValues,
  expiry: ({ timeoutMs }: WorkloadOptions): Workload => new ExpiryWorkload(timeoutMs),
} as const satisfies {
  readonly [name: string]: (options: WorkloadOptions) => Workload;
};

/** Mean pause between a caller's writes at ONE. A node that is cut off accepts them for about a second. */
const WRITE_AT_ONE_PAUSE_MS = 200;

/**
 * Returns the workloads that write at ONE to the keys of the given ones. Each key belongs to one of the `clientCount`
 * callers, because the next write at ONE on the majority's side would supersede a delayed one, and so hide its effect.
 */
export function writersAtOne(workloads: readonly Workload[], clientCount: number): Workload[] {
  return workloads.flatMap((workload) => {
    const { name, keys } = workload;
    if (workload.writeAtOne === undefined) return [];
    const callers: Caller[] = [];
    const step = async (caller: Caller): Promise<unknown> => {
      if (!callers.includes(caller)) callers.push(caller);
      const own = keys.filter((_, at) => at % clientCount === callers.indexOf(caller));
      await sleep(2 * WRITE_AT_ONE_PAUSE_MS * caller.random.unit());
      return own.length > 0 && workload.writeAtOne!(caller, pick(caller.random, own));
    };
    return { name: `${name}-at-one`, keys, step };
  });
}

export type WorkloadName = keyof typeof WORKLOADS;

export function isWorkload(name: string): name is WorkloadName {
  return Object.hasOwn(WORKLOADS, name);
}

/** Returns a workload of 50 % reads and 50 % writes at one consistency level. */
export function evenReadWriteWorkload(
  level: Level,
  keys: readonly string[],
  name: string,
  timeoutMs: number,
): Workload {
  return readsAndWrites(name, keys, 0.5, { level, timeoutMs });
}

function readsAndWrites(name: string, keys: readonly string[], reads: number, options: CallOptions): Workload {
  return {
    name,
    keys,
    step: ({ client, random, label }) => {
      const key = pick(random, keys);
      return random.unit() < reads ? client.get(key, options) : client.put(key, label(), options);
    },
  };
}
