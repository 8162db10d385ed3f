/** Interfaces through which the console reaches a cluster. They are implemented in src/bin/console. */
import type { ClusterLive } from '../core/live/cluster-stats.js';
import type { Level } from '../core/level.js';
import type { Policy } from '../core/policy.js';
import type { PolicyAgreement } from '../core/live/policy-agreement.js';
import type { Receipt } from '../core/receipt.js';
import type { Timer } from '../ports/clock.js';
import type { CanaryVerdict, ConflictView, NodeDisplayState, NodeUsage, SpikeView } from './api.js';

export interface ConsoleNode {
  readonly id: string;
  /** The address to dial, which bypasses any fault-injection proxy. */
  readonly address: string;
  /** The address that clients use. Default: `address`. */
  readonly shownAddress?: string | undefined;
  readonly zone?: string | undefined;
}

export interface ConsoleCluster {
  readonly name: string;
  /** Replication factor, or null if no node has reported it. */
  readonly replicas: number | null;
  /** Empty if the user is not an administrator. */
  readonly nodes: readonly ConsoleNode[];
  readonly observer: Observer;
  /** Undefined unless a node runs on this machine. */
  readonly processes: ProcessFaults | undefined;
  /** Injects network faults between nodes. Undefined if the cluster was started without fault-injection proxies. */
  readonly links: LinkFaults | undefined;
  readonly operator: Operator;
  /** Returns the merged live statistics that the nodes report every second. */
  live(): ClusterLive;
  /** Returns a client that sends all its requests to the given node. */
  caller(node: string): PinnedClient;
  /** Measures the capacity and offers a multiple of it, from another process. Resolves when the spike has ended. */
  spike(
    onProgress: (progress: Pick<SpikeView, 'capacityPerSecond' | 'timeline'>) => void,
    signal: AbortSignal,
  ): Promise<void>;
}

export interface NodeObservation {
  readonly id: string;
  readonly pid: number | null;
  readonly state: NodeDisplayState;
  /** The node's reported reason for not being ready. */
  readonly reason?: string | undefined;
  /** Whether an injected fault lets the node run for only part of the time. */
  readonly isStuttering?: boolean | undefined;
  /** The node's view of its peers. Empty if the node does not respond. */
  readonly peers: readonly {
    readonly id: string;
    readonly reachable: boolean;
    readonly roundTripMs?: number | undefined;
  }[];
}

export interface Observer {
  observe(): Promise<readonly NodeObservation[]>;
  /** Describes the node's injected stutter, clock or disk faults. Returns undefined if there are none. */
  inside(node: string): Promise<string | undefined>;
}

/** Controls node processes. Each method resolves once the action has taken effect. */
export interface ProcessFaults {
  /** The nodes that run on this machine. Only these can be controlled. */
  readonly nodes: readonly string[];
  kill(node: string): Promise<void>;
  pause(node: string): Promise<void>;
  /** Lets the node run for only part of the time, until it is resumed. */
  stutter(node: string): Promise<void>;
  resume(node: string): Promise<void>;
  restart(node: string): Promise<void>;
  /** Removes all link, process, clock and disk faults. Resolves once all nodes can reach each other. */
  heal(): Promise<void>;
}

/** A fault injected into one direction of a link. */
export interface LinkFault {
  /** The sending end of the link: a node id, or `clients` for client traffic. */
  readonly from: string;
  readonly to: string;
  readonly isCut: boolean;
  /** Injected latency, or 0. */
  readonly slowMs: number;
  /** Display label, such as `cut` or `+200 ms`. */
  readonly text: string;
}

/** Injects faults into both directions of links. Each method resolves once the change has taken effect. */
export interface LinkFaults {
  /** Returns the active link faults. */
  observe(): Promise<readonly LinkFault[]>;
  cut(a: string, b: string): Promise<void>;
  /** Removes all faults from the link. */
  restore(a: string, b: string): Promise<void>;
  /** Sets the delay in each direction of every link of the node, replacing any previous delay. */
  slow(node: string, ms: number): Promise<void>;
  /** Sets the delay in each direction of one link, replacing any previous delay. */
  slowLink(a: string, b: string, ms: number): Promise<void>;
  /**
   * Partitions the given nodes from the rest of the cluster and reconnects every other cut link. An empty list
   * reconnects all links.
   */
  isolate(nodes: readonly string[]): Promise<void>;
}

export interface PolicyStatus extends PolicyAgreement {
  /** The policy with the highest epoch. */
  readonly policy: Policy;
  /** Whether the last policy change is complete, so that the policy's full consistency guarantees apply. */
  readonly isSettled: boolean;
}

/** Administrative calls. Each rejects if no node is reachable. */
export interface Operator {
  /** Waits for slow nodes. For callers that act on the result. */
  policy(): Promise<PolicyStatus>;
  /** Gives up after a short timeout. For callers that repeat the request. */
  pollPolicy(): Promise<PolicyStatus>;
  /** Returns the release and resource use of the nodes that respond. */
  usage(): Promise<ReadonlyMap<string, NodeUsage>>;
  /** Changes the cluster's consistency policy. Resolves with the nodes that the change did not reach. */
  changePolicy(policy: Policy): Promise<readonly string[]>;
  /** Returns the newest conflict ledger entries across all nodes, and the total count. */
  conflicts(limit: number): Promise<{ readonly conflicts: readonly ConflictView[]; readonly count: number }>;
}

/** Persists the policy to restore after the tour, in case this process crashes. */
export interface SavedPolicy {
  write(policy: Policy): Promise<void>;
  /** Deletes the saved policy once it has been restored. */
  clear(): Promise<void>;
}

export interface ReadOutcome {
  /** Undefined if the key has no value. */
  readonly value: unknown;
  readonly version: string | undefined;
  readonly receipt: Receipt;
}

interface WriteOutcome {
  readonly version: string;
  readonly receipt: Receipt;
}

/** A client pinned to one node. Its methods reject with a FulcrumError. */
export interface PinnedClient {
  readonly node: string;
  get(key: string, options: { readonly level?: Level; readonly allowStale?: boolean }): Promise<ReadOutcome>;
  put(key: string, value: unknown, options: { readonly level?: Level; readonly ttlMs?: number }): Promise<WriteOutcome>;
}

/** The start or end of a read or write, recorded as input for the linearizability checker. */
export interface CanaryEvent {
  readonly type: 'invoke' | 'ok' | 'fail' | 'unknown';
  readonly process: string;
  /** Monotonic time in milliseconds. */
  readonly time: number;
  readonly key: string;
  readonly kind: 'get' | 'put';
  readonly value?: string | null;
  readonly version?: string;
  readonly code?: string;
  readonly receipt?: Receipt;
}

export interface HistoryVerdict {
  readonly verdict: Exclude<CanaryVerdict, 'idle'>;
  /** Number of operations on which the verdict is based. */
  readonly checked: number;
  readonly explanation?: string;
}

/** Checks the complete history of one key for linearizability. */
export type HistoryChecker = (events: readonly CanaryEvent[]) => HistoryVerdict;

/** The console's source of time. Its timers do not keep the process alive. */
export interface ConsoleClock {
  /** Returns Unix time in milliseconds. */
  wallMs(): number;
  monotonicMs(): number;
  every(intervalMs: number, run: () => void): Timer;
  sleep(ms: number): Promise<void>;
}
