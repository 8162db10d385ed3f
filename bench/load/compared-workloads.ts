/** The stores and workloads of a comparison. */

export const STORE_NAMES = ['Fulcrum', 'etcd', 'Redis'] as const;

interface ComparedWorkload {
  readonly title: string;
  /** Calls in flight when throughput is measured. */
  readonly concurrency: number;
  /** Whether the workload is also run with one caller, to measure its latency. */
  readonly singleCaller?: true;
  /** The capability that a store needs, which also determines the guarantee that is reported. */
  readonly needs: keyof Guarantees;
}

/** What each kind of call guarantees on one store. A store omits the calls that it does not have. */
export interface Guarantees {
  readonly put: string;
  readonly putOnce: string;
  readonly putBoth?: string;
  readonly putIfUnchanged?: string;
  readonly get: string;
  readonly getLinearizable?: string;
  readonly page?: string;
}

export const PAGE_ITEMS = 50;
export const LARGE_VALUE_BYTES = 16_384;

const WORKLOADS = {
  'put-quorum': { title: 'Overwrite', concurrency: 256, singleCaller: true, needs: 'put' },
  'put-new': { title: 'Insert', concurrency: 256, singleCaller: true, needs: 'put' },
  'put-op-id': { title: 'Idempotent put', concurrency: 256, needs: 'putOnce' },
  'commit-two': { title: 'Two-key commit', concurrency: 256, singleCaller: true, needs: 'putBoth' },
  'commit-checked': {
    title: 'Commit with a shared check',
    concurrency: 256,
    singleCaller: true,
    needs: 'putIfUnchanged',
  },
  'put-16k': { title: 'Put of 16 KiB', concurrency: 16, needs: 'put' },
  'get-quorum': { title: 'Linearizable get', concurrency: 256, singleCaller: true, needs: 'getLinearizable' },
  'get-one': { title: 'Get, may be stale', concurrency: 256, singleCaller: true, needs: 'get' },
  page: { title: `Page of ${PAGE_ITEMS} items`, concurrency: 16, singleCaller: true, needs: 'page' },
  'full-scan': { title: 'Full scan, keys/s', concurrency: 1, needs: 'page' },
  'ycsb-a': { title: 'YCSB A, 50% updates', concurrency: 256, needs: 'put' },
  'ycsb-b': { title: 'YCSB B, 95% reads', concurrency: 256, needs: 'put' },
  'ycsb-e': { title: 'YCSB E, 95% short scans', concurrency: 16, needs: 'page' },
} as const satisfies Record<string, ComparedWorkload>;

export type ComparedName = keyof typeof WORKLOADS;
export const COMPARED_WORKLOADS: Readonly<Record<ComparedName, ComparedWorkload>> = WORKLOADS;
export const COMPARED_NAMES = Object.keys(WORKLOADS) as readonly ComparedName[];

/** The workload that arrives at a fixed rate instead of from a fixed number of callers. */
export const OPEN_LOOP = 'open-loop';

export type PeerWorkload = ComparedName | typeof OPEN_LOOP;
export const PEER_WORKLOADS: readonly PeerWorkload[] = [...COMPARED_NAMES, OPEN_LOOP];

/** Restricts a comparison. Undefined fields select everything. */
export interface PeerSelection {
  readonly stores?: readonly string[] | undefined;
  readonly workloads?: readonly PeerWorkload[] | undefined;
  /** Replaces the concurrencies of every closed-loop workload. */
  readonly concurrency?: readonly number[] | undefined;
}

export function isPeerWorkload(text: string): text is PeerWorkload {
  return PEER_WORKLOADS.includes(text as PeerWorkload);
}
