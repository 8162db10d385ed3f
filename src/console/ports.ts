/** What the console needs of the cluster it shows. Whoever starts it wires these to the real thing. */
import type { ClusterLive } from '../core/live/cluster-live.js';
import type { Level } from '../core/level.js';
import type { Policy } from '../core/policy.js';
import type { Receipt } from '../core/receipt.js';
import type { CanaryVerdict, ConflictView, ShownState } from './api.js';

export interface ConsoleCluster {
  readonly name: string;
  /** Home replicas of a key. */
  readonly replicas: number;
  readonly nodes: readonly { readonly id: string; readonly address: string }[];
  readonly observer: Observer;
  readonly processes: ProcessFaults;
  /** Undefined where links are direct: then only processes can be hurt. */
  readonly links: LinkFaults | undefined;
  readonly operator: Operator;
  /**
   * Takes back every fault, whoever made it: of links, processes, clocks and disks. Resolves once every node reaches
   * every other one.
   */
  heal(): Promise<void>;
  /** What the nodes tell of themselves each second, put together. */
  live(): ClusterLive;
  /** A caller beside this node, who asks no other one. */
  caller(node: string): NodeCaller;
}

export interface NodeObservation {
  readonly id: string;
  readonly pid: number | null;
  readonly state: ShownState;
  /** Why it is not ready, in its own words. */
  readonly reason?: string | undefined;
  /** The other nodes, as this one hears them; empty where it does not answer. */
  readonly peers: readonly {
    readonly id: string;
    readonly reachable: boolean;
    readonly roundTripMs?: number | undefined;
  }[];
}

export interface Observer {
  observe(): Promise<readonly NodeObservation[]>;
  /** What is wrong with the clock or the disk of this node, in words; undefined: nothing. */
  inside(node: string): Promise<string | undefined>;
}

/** Each call resolves once it is so. */
export interface ProcessFaults {
  kill(node: string): Promise<void>;
  pause(node: string): Promise<void>;
  resume(node: string): Promise<void>;
  restart(node: string): Promise<void>;
}

/** What is done on purpose to data on its way from one to the other, whoever did it. */
export interface LinkFault {
  /** A node, or `clients`. */
  readonly from: string;
  readonly to: string;
  readonly isCut: boolean;
  /** Milliseconds by which it is delayed, 0 where it is not. */
  readonly slowMs: number;
  /** What is done, as a person reads it: `cut`, `+200 ms`. */
  readonly text: string;
}

/** Links between nodes, in both directions. What changes them resolves once it is so. */
export interface LinkFaults {
  /** What is done to the links now. */
  observe(): Promise<readonly LinkFault[]>;
  cut(a: string, b: string): Promise<void>;
  /** Takes back all that is done to this link. */
  mend(a: string, b: string): Promise<void>;
  /** Adds this delay to each direction of every link of the node, instead of what was added before. */
  slow(node: string, ms: number): Promise<void>;
  /** Cuts these nodes off from the others, and nobody else from anybody; none: takes every cut back. */
  drawApart(nodes: readonly string[]): Promise<void>;
}

export interface PolicyStatus {
  readonly policy: Policy;
  /** Whether receipts claim what it promises. */
  readonly isSettled: boolean;
}

/** What operators ask of nodes. Each rejects where none can be asked. */
export interface Operator {
  policy(): Promise<PolicyStatus>;
  /** Resolves once the whole cluster has the new policy and it has settled. */
  changePolicy(policy: Policy): Promise<void>;
  /** The newest entries of the conflict ledger, over all nodes, and how many there are. */
  conflicts(limit: number): Promise<{ readonly conflicts: readonly ConflictView[]; readonly count: number }>;
}

/** Remembers beyond the end of this process which policy has to be put back. */
export interface PolicyNote {
  write(policy: Policy): Promise<void>;
  /** Nothing has to be put back any more. */
  clear(): Promise<void>;
}

export interface Read {
  /** Undefined where the key has no value. */
  readonly value: unknown;
  readonly version: string | undefined;
  readonly receipt: Receipt;
}

interface Written {
  readonly version: string;
  readonly receipt: Receipt;
}

/** Rejects with a FulcrumError. */
export interface NodeCaller {
  readonly node: string;
  get(key: string, options: { readonly level?: Level; readonly allowStale?: boolean }): Promise<Read>;
  put(key: string, value: unknown, options: { readonly level?: Level; readonly ttlMs?: number }): Promise<Written>;
}

/** One operation of the canary, or its end, as the harness records histories. */
export interface CanaryEvent {
  readonly type: 'invoke' | 'ok' | 'fail' | 'unknown';
  readonly process: string;
  /** Milliseconds, monotonic. */
  readonly time: number;
  readonly key: string;
  readonly kind: 'get' | 'put';
  readonly value?: string | null;
  readonly version?: string;
  readonly code?: string;
  readonly receipt?: Receipt;
}

export interface Judgement {
  readonly verdict: Exclude<CanaryVerdict, 'idle'>;
  /** Operations that constrained it. */
  readonly checked: number;
  readonly explanation?: string;
}

/** Judges a history of one key, from its first operation on, as a linearizable register. */
export type Judge = (events: readonly CanaryEvent[]) => Judgement;

/** Time, passed in. */
export interface ConsoleClock {
  /** Milliseconds since 1970. */
  wallMs(): number;
  monotonicMs(): number;
}
