/**
 * Encodes and decodes a node's persistent metadata, such as the membership configuration, the policy and the highest
 * ballot of any purged tombstone (docs/protocol.md rules 17 to 19).
 */
import { utf8Length } from '../../core/limits/key-value-limits.js';
import { slabAllocator } from '../../core/register/slab-allocator.js';
import { isIncarnation, isWellFormedBallot, NO_BALLOT, type Ballot, type Micros } from '../../core/register/ballot.js';
import type { Membership } from '../../core/placement/ring.js';
import type { ReportedWalPosition } from '../../core/members/wal-position.js';
import { INITIAL_MEMBERSHIP_CONFIG, type MembershipConfig } from '../../core/members/membership-config.js';
import { isPolicy, type Policy, type PolicyState } from '../../core/policy.js';
import type { RepairWatermarks } from '../../core/repair/repair-watermarks.js';
import type { MetadataEntry, MetadataChange } from '../../ports/store.js';

export interface PersistentMetadata {
  readonly floor: Ballot;
  readonly policyState: PolicyState;
  /** Repair watermarks: the time up to which each peer is known to have this node's writes. */
  readonly watermarks: Readonly<{ [peer: string]: Micros }>;
  /** The WAL ID. Undefined on a new disk, or one written by a version without WAL IDs. */
  readonly log?: string | undefined;
  /** The highest WAL position that each peer has reported. */
  readonly heard: Readonly<{ [peer: string]: ReportedWalPosition }>;
  readonly membershipConfig: MembershipConfig;
  /** Evidence that this node lost data. If set, the node must recover from its peers before it votes. */
  readonly lossEvidence?: string | undefined;
  /** The cluster's nodes and replication factor when this node last became a voter. Undefined if it never did. */
  readonly members?: Membership | undefined;
}

/** Releases up to 0.6.0 stored a configuration with zones or transactions inside a wrapper. */
type StoredConfig = MembershipConfig | WrappedConfig;
type WrappedConfig = Partial<Record<'zoned' | 'transactional', MembershipConfig>>;

/** Limit for loading metadata entries. It must exceed the number of entries that a node stores. */
export const METADATA_ENTRIES_MAX = 100;

const BALLOT_FLOOR_ENTRY = 'floor';
const POLICY_ENTRY = 'policy';
const WATERMARKS_ENTRY = 'marks';
const WAL_ID_ENTRY = 'log';
const PEER_WAL_POSITIONS_ENTRY = 'heard';
const MEMBERSHIP_CONFIG_ENTRY = 'seats';
const LOSS_EVIDENCE_ENTRY = 'doubt';
const MEMBERS_ENTRY = 'members';

/** Decodes the entries of the `meta` space. `policy` is the default if none is stored. Throws on a corrupt entry. */
export function decodeMetadata(metadata: readonly MetadataEntry[], policy: Policy): PersistentMetadata {
  const found = <T>(name: string, none: T, isValid: (value: T) => boolean): T => {
    const value = (decodeEntry(metadata, name) ?? none) as T;
    if (value !== none && !isValid(value)) throw damagedEntryError(name);
    return value;
  };
  const isObject = (value: unknown): boolean => typeof value === 'object';
  return {
    floor: found<Ballot>(BALLOT_FLOOR_ENTRY, NO_BALLOT, isWellFormedBallot),
    policyState: found<PolicyState>(POLICY_ENTRY, { epoch: 1, policy, settled: true }, (policyState) =>
      isPolicy(policyState.policy),
    ),
    watermarks: found<PersistentMetadata['watermarks']>(WATERMARKS_ENTRY, {}, (watermarks) =>
      Object.values(watermarks).every(Number.isSafeInteger),
    ),
    log: found<string | undefined>(WAL_ID_ENTRY, undefined, isIncarnation),
    heard: found<PersistentMetadata['heard']>(PEER_WAL_POSITIONS_ENTRY, {}, isObject),
    membershipConfig: unwrapConfig(
      found<StoredConfig>(MEMBERSHIP_CONFIG_ENTRY, INITIAL_MEMBERSHIP_CONFIG, (stored) =>
        Number.isSafeInteger(unwrapConfig(stored).epoch),
      ),
    ),
    lossEvidence: found<string | undefined>(
      LOSS_EVIDENCE_ENTRY,
      undefined,
      (lossEvidence) => typeof lossEvidence === 'string',
    ),
    members: found<Membership | undefined>(MEMBERS_ENTRY, undefined, (members) => Array.isArray(members?.nodes)),
  };
}

export function floorEntry(floor: Ballot): MetadataChange {
  return { space: 'meta', name: BALLOT_FLOOR_ENTRY, bytes: encodeJson(floor) };
}

export function policyEntry(policyState: PolicyState): MetadataChange {
  return { space: 'meta', name: POLICY_ENTRY, bytes: encodeJson(policyState) };
}

export function watermarksEntry(watermarks: RepairWatermarks): MetadataChange {
  return { space: 'meta', name: WATERMARKS_ENTRY, bytes: encodeJson(watermarks) };
}

/** Encodes the WAL ID, which must be durable before the node contacts any peer. */
export function walIdEntry(log: string): MetadataChange {
  return { space: 'meta', name: WAL_ID_ENTRY, bytes: encodeJson(log) };
}

/** Encodes the evidence of data loss. Passing undefined deletes the entry. */
export function dataLossEntry(lossEvidence: string | undefined): MetadataChange {
  return {
    space: 'meta',
    name: LOSS_EVIDENCE_ENTRY,
    bytes: lossEvidence === undefined ? null : encodeJson(lossEvidence),
  };
}

/** Encodes the peers' WAL positions. Returns undefined if they have not changed since the last call. */
export function peerPositionsEntry(logs: {
  unwritten(): PersistentMetadata['heard'] | undefined;
}): MetadataChange | undefined {
  const heard = logs.unwritten();
  return heard && { space: 'meta', name: PEER_WAL_POSITIONS_ENTRY, bytes: encodeJson(heard) };
}

export function membershipConfigEntry(membershipConfig: MembershipConfig): MetadataChange {
  return { space: 'meta', name: MEMBERSHIP_CONFIG_ENTRY, bytes: encodeJson(membershipConfig) };
}

function unwrapConfig(stored: StoredConfig): MembershipConfig {
  const { transactional, zoned } = stored as WrappedConfig;
  return transactional ?? zoned ?? (stored as MembershipConfig);
}

/** After a rollback, release 0.6.0 enables transactions by itself only on disks that have this entry (rule T13b). */
export const NEW_CLUSTER_ENTRY: MetadataChange = {
  space: 'meta',
  name: 'new',
  bytes: new TextEncoder().encode('true'),
};

export function membersEntry(members: Membership): MetadataChange {
  return { space: 'meta', name: MEMBERS_ENTRY, bytes: encodeJson(members) };
}

function decodeEntry(metadata: readonly MetadataEntry[], name: string): unknown {
  const entry = metadata.find((one) => one.name === name);
  if (entry === undefined) return undefined;
  try {
    return JSON.parse(new TextDecoder().decode(entry.bytes)) as unknown;
  } catch {
    throw damagedEntryError(name);
  }
}

/**
 * Allocates from shared buffers, because nearly every commit encodes metadata and a new buffer would cost more than the
 * encoding.
 */
const allocateBytes = slabAllocator(1_024);
const utf8Encoder = new TextEncoder();

function encodeJson(value: object | string): Uint8Array {
  const text = JSON.stringify(value);
  const bytes = allocateBytes(utf8Length(text));
  utf8Encoder.encodeInto(text, bytes);
  return bytes;
}

function damagedEntryError(name: string): Error {
  return new Error(`The metadata entry "${name}" on this node's disk is damaged.`);
}
