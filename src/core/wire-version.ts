/**
 * Wire protocol versions, which make a rolling upgrade possible. Each connection uses the highest version that both
 * sides support. A cluster-wide feature stays off until every node supports it.
 *
 * Only the codec, the handshakes and the objects that know a node's version call {@link supportsFeature}. Other code
 * asks such an object's `supports`, and only to choose another algorithm or to refuse. It never removes a field for an
 * older node; src/adapters/wire/frame-downgrade.ts does that.
 */

/** Every handshake uses this version, because the other side's version is not known yet. */
export const WIRE_VERSION_MIN = 8;
export const WIRE_VERSION_MAX = 15;

/** The wire version that introduced each feature. */
const FEATURE_VERSIONS = {
  /** Nodes exchange their release numbers in the peer handshake. */
  release: 9,
  /** A node's data can be declared lost. An older node would still count that node as a voter. */
  acceptedLoss: 9,
  /** A node coordinates a scan of the whole cluster, and reads key ranges from its peers. */
  rangeReads: 10,
  /** Batches of prepares and accepts are encoded as columns, and identical promises are sent once. */
  consensusColumns: 10,
  /** Keys are placed by zone. An older node or SDK would look for them on the wrong nodes. */
  zones: 10,
  /** A learner copies whole key ranges in key order. */
  rangeStreams: 11,
  /** New keys are created in one round trip. */
  firstWrites: 11,
  /** Clients take turns at updating a contended key. */
  reservations: 11,
  /** A removal continues without other dead nodes. An older node would not settle the ranges that those nodes keep. */
  revokedVotes: 11,
  /** Merkle leaves are compared by their recently changed keys first. */
  recentChanges: 11,
  /** Nodes start to use value files. A store that has them needs a conversion before a rollback. */
  valueFiles: 11,
  /** Replicas forward consensus writes to one coordinator, which assigns operation ids on request. */
  writeForwarding: 11,
  /** A request can be an increment, and a reply can carry its result. */
  increments: 11,
  /** A client marks a request that repeats a failed one, so that live statistics count each call once. */
  retryFlag: 11,
  /** A request can be a transaction, a lock or a release, and a state can hold an intent. */
  transactions: 12,
  /** A transaction or a lock can increment a key or keep its expiry, and a reply can carry the results. */
  computedWrites: 13,
  /** A read can validate a transaction's check, and a transaction can say that its first reads are done. */
  validation: 13,
  /** Nodes store record headers beside their pointers. A store that has them needs a conversion before a rollback. */
  recordHeaders: 13,
  /** A node lists keys with their ballots for a backup. */
  ballotLists: 13,
  /** A heartbeat says whether its sender is stopping or full, and the reply says how the responder sees the sender. */
  heartbeatFlags: 13,
  /** A state can retain the outcomes of writes with an idempotency key. */
  retainedOutcomes: 13,
  /** An error carries its cause and its reason beside its message. */
  errorCauses: 14,
  /** An SDK limits its calls in flight by the nodes' load reports, and queues the rest itself. */
  clientBacklog: 14,
  /** Heartbeats carry loads and votes for a slow node. A node tells its clients the result, and its lag. */
  slowNodes: 15,
  /** Promises and accepts carry a busy key's history, and an owner can apply a write that its window has passed. */
  histories: 15,
} as const;

export type WireFeature = keyof typeof FEATURE_VERSIONS;

export function supportsFeature(feature: WireFeature, wireVersion: number): boolean {
  return wireVersion >= FEATURE_VERSIONS[feature];
}

/** A node's software version. */
export interface SoftwareVersion {
  /** The release, such as 0.1.0; empty if not reported. */
  readonly release: string;
  /** The highest wire version that the node supports. */
  readonly wireVersion: number;
}

/** The version assumed for a node that has not reported one. */
export const UNKNOWN_SOFTWARE_VERSION: SoftwareVersion = { release: '', wireVersion: WIRE_VERSION_MIN };

/** A node's view of the software versions in its cluster. */
export interface ClusterVersions extends SoftwareVersion {
  /** The highest wire version that all members are known to support. */
  readonly commonWireVersion: number;
  /** The release that each peer last reported. */
  readonly peerReleases: Readonly<{ [node: string]: string }>;
}
