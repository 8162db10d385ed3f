/** The complete input of a simulation run. The same plan always produces the same run. */
import type { Level } from '../../../src/core/level.js';
import type { Policy } from '../../../src/core/policy.js';
import type { Zones } from '../../../src/core/placement/zones.js';
import type { NodeSettings } from './node-settings.js';

export type ClientKind = 'get' | 'put' | 'cas' | 'create' | 'delete';

/** A fault or administrative operation. It starts once `after` client operations have been invoked. */
export type Fault =
  | {
      readonly kind: 'partition';
      readonly name: string;
      readonly cut: readonly string[];
      readonly stall: boolean;
      readonly after: number;
      readonly forMs: number;
    }
  | { readonly kind: 'crash'; readonly nodes: readonly string[]; readonly after: number; readonly forMs: number }
  | { readonly kind: 'pause'; readonly node: string; readonly after: number; readonly forMs: number }
  /** Restores the disk snapshot taken after `copied` operations, or wipes the disk if `copied` is null. */
  | {
      readonly kind: 'lose disk';
      readonly node: string;
      readonly copied: number | null;
      readonly after: number;
      readonly forMs: number;
    }
  | {
      readonly kind: 'slow disk';
      readonly node: string;
      readonly writeMs: number;
      readonly after: number;
      readonly forMs: number;
    }
  /** Destroys the content of the stored record that `pick` selects. */
  | {
      readonly kind: 'damage';
      readonly node: string;
      readonly pick: number;
      readonly mayBeOnlyCopy: boolean;
      readonly after: number;
    }
  | { readonly kind: 'scrub'; readonly node: string; readonly after: number }
  | {
      readonly kind: 'full disk';
      readonly node: string;
      readonly level: 'full' | 'critical';
      readonly after: number;
      readonly forMs: number;
    }
  | { readonly kind: 'lose link'; readonly from: string; readonly to: string; readonly after: number }
  | { readonly kind: 'jump'; readonly node: string; readonly byMs: number; readonly after: number }
  | { readonly kind: 'drift'; readonly node: string; readonly ppm: number; readonly after: number }
  /** Tries to purge the key's tombstone. */
  | { readonly kind: 'collect'; readonly node: string; readonly key: string; readonly after: number }
  /** Adds the node to the cluster, or removes it if it is already a member. */
  | { readonly kind: 'member'; readonly node: string; readonly via: string; readonly after: number }
  /** Assigns the members to these zones. */
  | { readonly kind: 'zones'; readonly zones: Zones; readonly via: string; readonly after: number }
  | { readonly kind: 'policy'; readonly node: string; readonly policy: Policy; readonly after: number };

export interface Workload {
  /** The relative frequency of each operation kind. */
  readonly kinds: Readonly<Record<ClientKind, number>>;
  readonly levels: Readonly<Record<Level, number>>;
  /** The probability that a put has a TTL. */
  readonly expiring: number;
  readonly thinkMs: number;
  readonly timeoutMs: { readonly low: number; readonly high: number };
  /** The probability that an operation is hedged. `retries` and `lateCopies` are also probabilities. */
  readonly hedges: number;
  readonly retries: number;
  readonly lateCopies: number;
  /** The probability that a client uses a session. Default: 0. */
  readonly sessions?: number;
  /**
   * The probability that a client talks to only one node and takes its timestamps from that node's clock. Default: 0.
   */
  readonly pinned?: number;
  /** A node that receives every call at ONE and no other, as a distant one does from the clients beside it. */
  readonly remoteNode?: string | undefined;
  /** Assigns each client a private key, so that its replies depend only on its own operations. */
  readonly ownKeys?: boolean;
  /** The mean one-way delay between a client and a node. */
  readonly clientDelayMs: number;
  readonly clientDrop: number;
}

export interface ScanPlan {
  /** Keys that are written first and never deleted. */
  readonly lasting: readonly string[];
  /** Keys that are deleted first and never written, so that scans meet runs of tombstones. */
  readonly deleted: readonly string[];
  readonly clients: number;
  /** The size of a small page. */
  readonly pageRecords: number;
  /** How many created keys each replica remembers (docs/protocol.md rule 22d). */
  readonly createdKeysMax: number;
}

export interface Plan extends NodeSettings {
  readonly seed: number;
  /** All machines, including any that join later. */
  readonly nodes: readonly string[];
  /** The initial members. Default: all machines. */
  readonly initialMembers?: readonly string[] | undefined;
  /** The zone with which each machine starts or joins, and whether the cluster has zones from the start. */
  readonly zoning?: { readonly zones: Zones; readonly isInitial: boolean } | undefined;
  readonly replicas: number;
  readonly policy: Policy;
  /** The minimum age of a tombstone before it can be purged. */
  readonly graceMs: number;
  readonly keys: readonly string[];
  /** Runs scans alongside the workload. */
  readonly scan?: ScanPlan | undefined;
  /** Makes the clients run transactions on these keys, using this many slots. */
  readonly transactions?: {
    readonly keys: readonly string[];
    readonly slots: number;
    /** If set, writes also increment and keep expiries, and these keys hold integers. */
    readonly counters?: readonly string[] | undefined;
    /** The share of calls that are plain writes at ONE. Default: 0. */
    readonly writesAtOne?: number;
  };
  readonly clients: readonly { readonly name: string; readonly operations: number }[];
  readonly workload: Workload;
  readonly scheduler: { readonly kind: 'timing' } | { readonly kind: 'micro-step'; readonly hurry: number };
  readonly network: {
    readonly delayMs: number;
    readonly drop: number;
    readonly duplicate: number;
    readonly lostWithLink: number;
    readonly ordered: boolean;
    /**
     * Makes replicas answer each key of a batch individually, instead of with one acknowledgement for the whole batch.
     */
    readonly byKey: boolean;
  };
  /** Whether frames pass through the production codecs instead of being passed as objects. */
  readonly codecs: boolean;
  /** Mean disk latencies and the size of a write-ahead log segment. */
  readonly disk: { readonly writeMs: number; readonly readMs: number; readonly segmentBytes: number };
  readonly cacheBytesMax: number;
  /** Overrides `scan.createdKeysMax`, for runs without scanning clients. */
  readonly createdKeysMax?: number;
  /** Set if most clocks are correct throughout, no client deletes, and every put has this TTL. No value may expire. */
  readonly lastingTtlMs?: number | undefined;
  /** The initial offset of each node's clock from true time. */
  readonly clockOffsetMs: Readonly<Record<string, number>>;
  readonly faults: readonly Fault[];
}
