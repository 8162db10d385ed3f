/** The named benchmark workloads. */
import type { Level } from '../../src/core/level.js';
import type { Distribution } from './key-sequence.js';

/** An operation mix. The fractions add up to 1. */
export interface Workload {
  readonly reads: number;
  readonly updates: number;
  /** Fraction of operations that put a new key. */
  readonly inserts: number;
  /** Fraction of operations that scan 1 to 100 items, starting at a random key. */
  readonly scans: number;
  /** Fraction of operations that are read-modify-writes: a get and a put, timed and counted as one operation. */
  readonly modifies: number;
  /** The consistency level of every call, or null for the cluster's default. */
  readonly level: Level | null;
  /** The key distribution used unless `--distribution` is set. */
  readonly distribution: Distribution;
}

/** Compare-and-set increments. An increment and all its retries count as one operation. */
interface CounterWorkload {
  readonly counters: number;
}

const NOTHING = { reads: 0, updates: 0, inserts: 0, scans: 0, modifies: 0 };
const puts = (level: Level): Workload => ({ ...NOTHING, updates: 1, level, distribution: 'uniform' });
const gets = (level: Level): Workload => ({ ...NOTHING, reads: 1, level, distribution: 'uniform' });
/** Builds one of the core workloads of the YCSB benchmark (Cooper et al., 2010) from its operation fractions. */
const mix = (shares: Partial<typeof NOTHING>, distribution: Distribution = 'zipfian'): Workload => ({
  ...NOTHING,
  ...shares,
  level: null,
  distribution,
});

const WORKLOADS = {
  'get-one': gets('ONE'),
  'get-quorum': gets('QUORUM'),
  'put-one': puts('ONE'),
  'put-quorum': puts('QUORUM'),
  'put-all': puts('ALL'),
  'ycsb-a': mix({ reads: 0.5, updates: 0.5 }),
  'ycsb-b': mix({ reads: 0.95, updates: 0.05 }),
  'ycsb-c': mix({ reads: 1 }),
  'ycsb-d': mix({ reads: 0.95, inserts: 0.05 }, 'latest'),
  'ycsb-e': mix({ scans: 0.95, inserts: 0.05 }),
  'ycsb-f': mix({ reads: 0.5, modifies: 0.5 }),
  /** The first put of a key needs both consensus phases (two round trips). The overwrites of `put-quorum` need one. */
  'put-new': { ...NOTHING, inserts: 1, level: 'QUORUM', distribution: 'uniform' },
} as const satisfies Record<string, Workload>;

const COUNTERS = {
  'cas-one-key': { counters: 1 },
  'cas-10k-keys': { counters: 10_000 },
} as const satisfies Record<string, CounterWorkload>;

type StoreWorkloadName = keyof typeof WORKLOADS;
type CounterWorkloadName = keyof typeof COUNTERS;
export type WorkloadName = StoreWorkloadName | CounterWorkloadName;
export const STORE_WORKLOAD_NAMES = Object.keys(WORKLOADS) as readonly StoreWorkloadName[];
export const COUNTER_WORKLOAD_NAMES = Object.keys(COUNTERS) as readonly CounterWorkloadName[];
export const WORKLOAD_NAMES: readonly WorkloadName[] = [...STORE_WORKLOAD_NAMES, ...COUNTER_WORKLOAD_NAMES];

export function workloadNamed(name: StoreWorkloadName): Workload {
  return WORKLOADS[name];
}

/**
 * Returns whether the workload only inserts. Such a workload uses its own key space, so the shared one does not grow.
 */
export function onlyInserts(name: WorkloadName): boolean {
  return !isCounterWorkload(name) && workloadNamed(name).inserts === 1;
}

/** Returns whether `--distribution` affects the workload's choice of keys. */
export function usesDistribution(name: WorkloadName): name is Exclude<StoreWorkloadName, 'put-new'> {
  return !isCounterWorkload(name) && !onlyInserts(name);
}

export function countersOf(name: CounterWorkloadName): number {
  return COUNTERS[name].counters;
}

export function isCounterWorkload(name: WorkloadName): name is CounterWorkloadName {
  return Object.hasOwn(COUNTERS, name);
}

export function isWorkloadName(text: string): text is WorkloadName {
  return Object.hasOwn(WORKLOADS, text) || Object.hasOwn(COUNTERS, text);
}
