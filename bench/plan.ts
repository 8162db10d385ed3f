/** Selects and orders the cases of a benchmark run. */
import { groupBy } from '../chaos/checkers/operation.js';
import type { Distribution } from './load/key-sequence.js';
import {
  COUNTER_WORKLOAD_NAMES,
  usesDistribution,
  STORE_WORKLOAD_NAMES,
  workloadNamed,
  type WorkloadName,
} from './load/workloads.js';

/** One benchmark case: a workload with its key distribution, value size and concurrency. */
export interface Case {
  readonly workload: WorkloadName;
  readonly distribution: Distribution;
  readonly valueBytes: number;
  readonly concurrency: number;
}

/** Benchmark cases with the same value size and concurrency, which can therefore share baseline measurements. */
export interface Group {
  readonly valueBytes: number;
  readonly concurrency: number;
  readonly cases: readonly Case[];
}

/** The cases selected on the command line. Undefined fields use the defaults. */
export interface Selection {
  readonly full: boolean;
  readonly workloads?: readonly WorkloadName[] | undefined;
  readonly distribution?: Distribution | undefined;
  readonly valueBytes?: readonly number[] | undefined;
  readonly concurrency?: readonly number[] | undefined;
}

export interface Plan {
  readonly groups: readonly Group[];
  /** Cases skipped because their bytes in flight would exceed {@link IN_FLIGHT_BYTES_MAX}. */
  readonly leftOut: readonly Case[];
}

export const DEFAULT_VALUE_BYTES = 100;
export const DEFAULT_CONCURRENCY = 256;
/** Concurrency of the counter workloads. More callers on a single counter would mostly wait for each other. */
const COUNTER_CONCURRENCY = 64;
const VALUE_BYTES_ALL = [16, 100, 1024, 16_384, 262_144];
const CONCURRENCY_ALL = [1, 16, 64, 256, 1024];
/** Half of the client's limit on bytes in flight. Above this, a run would measure client-side queueing. */
export const IN_FLIGHT_BYTES_MAX = 64 * 1024 * 1024;

/** Workloads that the default run also measures at other value sizes and concurrencies. */
const SWEPT: readonly WorkloadName[] = ['get-quorum', 'put-quorum'];
const SWEEP: readonly { readonly valueBytes: number; readonly concurrency: number }[] = [
  { valueBytes: DEFAULT_VALUE_BYTES, concurrency: 1 },
  { valueBytes: DEFAULT_VALUE_BYTES, concurrency: 16 },
  { valueBytes: DEFAULT_VALUE_BYTES, concurrency: 64 },
  { valueBytes: DEFAULT_VALUE_BYTES, concurrency: 1024 },
  { valueBytes: 16, concurrency: 64 },
  { valueBytes: 16_384, concurrency: 64 },
  { valueBytes: 262_144, concurrency: 64 },
];

/** Key distributions for `--full`. YCSB's `latest` is omitted because it only applies to workloads that insert keys. */
const SKEWS = ['uniform', 'zipfian'] as const;

export function planOf(selection: Selection): Plan {
  const cases = isNarrowed(selection) ? combined(selection) : [...everything(selection), ...counters()];
  const fits = (one: Case): boolean => one.valueBytes * one.concurrency <= IN_FLIGHT_BYTES_MAX;
  return { groups: grouped(cases.filter(fits)), leftOut: cases.filter((one) => !fits(one)) };
}

function isNarrowed({ workloads, distribution, valueBytes, concurrency }: Selection): boolean {
  return [workloads, distribution, valueBytes, concurrency].some((choice) => choice !== undefined);
}

function everything(selection: Selection): Case[] {
  return selection.full ? combined(selection) : defaultCases(selection);
}

function counters(): Case[] {
  return combined({ full: false, workloads: COUNTER_WORKLOAD_NAMES, concurrency: [COUNTER_CONCURRENCY] });
}

/**
 * Returns a case for every combination of workload, distribution, value size and concurrency. A parameter that was not
 * selected takes its default, or all its values with `--full`.
 */
function combined({ full, workloads, distribution, valueBytes, concurrency }: Selection): Case[] {
  const cases: Case[] = [];
  for (const bytes of valueBytes ?? (full ? VALUE_BYTES_ALL : [DEFAULT_VALUE_BYTES])) {
    for (const inFlight of concurrency ?? (full ? CONCURRENCY_ALL : [DEFAULT_CONCURRENCY])) {
      for (const workload of workloads ?? STORE_WORKLOAD_NAMES) {
        for (const keys of distributionsOf(workload, full, distribution)) {
          cases.push({ workload, distribution: keys, valueBytes: bytes, concurrency: inFlight });
        }
      }
    }
  }
  return cases;
}

function distributionsOf(workload: WorkloadName, full: boolean, chosen?: Distribution): readonly Distribution[] {
  if (!usesDistribution(workload)) return ['uniform'];
  if (chosen !== undefined) return [chosen];
  const own = workloadNamed(workload).distribution;
  return full && own !== 'latest' ? SKEWS : [own];
}

function defaultCases(selection: Selection): Case[] {
  const swept = SWEEP.flatMap(({ valueBytes, concurrency }) =>
    combined({ full: false, workloads: SWEPT, valueBytes: [valueBytes], concurrency: [concurrency] }),
  );
  return [...combined(selection), ...swept];
}

function grouped(cases: readonly Case[]): Group[] {
  const groups = groupBy(cases, (one) => `${one.valueBytes} ${one.concurrency}`);
  return [...groups.values()].map((members) => {
    const { valueBytes, concurrency } = members[0]!;
    return { valueBytes, concurrency, cases: members };
  });
}
