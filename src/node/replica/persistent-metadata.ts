/**
 * Encodes and decodes a node's persistent metadata, such as the membership configuration, the policy and the highest
 * ballot of any purged tombstone (docs/protocol.md rules 17 to 19).
 */
import { utf8Length } from '../../core/limits/key-value-limits.js';
import { slabAllocator } from '../../core/register/slab-allocator.js';
import { isIncarnation, isWellFormed, NO_BALLOT, type Ballot, type Micros } from '../../core/register/ballot.js';
import type { Membership } from '../../core/placement/ring.js';
import type { ReportedWalPosition } from '../../core/members/wal-position.js';
import { INITIAL_MEMBERSHIP_CONFIG, type MembershipConfig } from '../../core/members/membership-config.js';
import { isPolicy, type Policy, type PolicyState } from '../../core/policy.js';
import type { RepairWatermarks } from '../../core/repair/repair-watermarks.js';
import type { MetadataEntry, MetadataChange } from '../../ports/store.js';
import { usesZones } from '../../core/members/rebalance-plan.js';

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
  /** Whether this disk was created by a release with transactions, and has met only such disks (rule T13). */
  readonly isNewCluster: boolean;
}

/**
 * A configuration with zones or transactions is wrapped, so that releases without them refuse to start on it. They would
 * otherwise delete the keys that their hash ring assigns to other nodes, or take a locked key for a damaged record.
 */
type StoredConfig = MembershipConfig | WrappedConfig;
type WrappedConfig = Partial<Record<'zoned' | 'transactional', MembershipConfig>>;

/** Limit for loading metadata entries. It must exceed the number of entries that a node stores. */
export const METADATA_ENTRIES_MAX = 100;

const FLOOR = 'floor';
const POLICY = 'policy';
const WATERMARKS = 'marks';
const LOG = 'log';
const HEARD = 'heard';
const MEMBERSHIP_CONFIG = 'seats';
const LOSS_EVIDENCE = 'doubt';
const MEMBERS = 'members';
const NEW_CLUSTER = 'new';

/** Decodes the entries of the `meta` space. `policy` is the default if none is stored. Throws on a corrupt entry. */
export function decodeMetadata(metadata: readonly MetadataEntry[], policy: Policy): PersistentMetadata {
  const found = <T>(name: string, none: T, isValid: (value: T) => boolean): T => {
    const value = (decodeEntry(metadata, name) ?? none) as T;
    if (value !== none && !isValid(value)) throw damaged(name);
    return value;
  };
  const isObject = (value: unknown): boolean => typeof value === 'object';
  return {
    floor: found<Ballot>(FLOOR, NO_BALLOT, isWellFormed),
    policyState: found<PolicyState>(POLICY, { epoch: 1, policy, settled: true }, (policyState) =>
      isPolicy(policyState.policy),
    ),
    watermarks: found<PersistentMetadata['watermarks']>(WATERMARKS, {}, (watermarks) =>
      Object.values(watermarks).every(Number.isSafeInteger),
    ),
    log: found<string | undefined>(LOG, undefined, isIncarnation),
    heard: found<PersistentMetadata['heard']>(HEARD, {}, isObject),
    membershipConfig: configIn(
      found<StoredConfig>(MEMBERSHIP_CONFIG, INITIAL_MEMBERSHIP_CONFIG, (stored) =>
        Number.isSafeInteger(configIn(stored).epoch),
      ),
    ),
    lossEvidence: found<string | undefined>(
      LOSS_EVIDENCE,
      undefined,
      (lossEvidence) => typeof lossEvidence === 'string',
    ),
    members: found<Membership | undefined>(MEMBERS, undefined, (members) => Array.isArray(members?.nodes)),
    isNewCluster: decodeEntry(metadata, NEW_CLUSTER) === true || decodeEntry(metadata, LOG) === undefined,
  };
}

export function floorEntry(floor: Ballot): MetadataChange {
  return { space: 'meta', name: FLOOR, bytes: encoded(floor) };
}

export function policyEntry(policyState: PolicyState): MetadataChange {
  return { space: 'meta', name: POLICY, bytes: encoded(policyState) };
}

export function watermarksEntry(watermarks: RepairWatermarks): MetadataChange {
  return { space: 'meta', name: WATERMARKS, bytes: encoded(watermarks) };
}

/** Encodes the WAL ID, which must be durable before the node contacts any peer. */
export function walIdEntry(log: string): MetadataChange {
  return { space: 'meta', name: LOG, bytes: encoded(log) };
}

/** Encodes the evidence of data loss. Passing undefined deletes the entry. */
export function dataLossEntry(lossEvidence: string | undefined): MetadataChange {
  return { space: 'meta', name: LOSS_EVIDENCE, bytes: lossEvidence === undefined ? null : encoded(lossEvidence) };
}

/** Encodes the peers' WAL positions. Returns undefined if they have not changed since the last call. */
export function peerPositionsEntry(logs: {
  unwritten(): PersistentMetadata['heard'] | undefined;
}): MetadataChange | undefined {
  const heard = logs.unwritten();
  return heard && { space: 'meta', name: HEARD, bytes: encoded(heard) };
}

export function membershipConfigEntry(membershipConfig: MembershipConfig): MetadataChange {
  let stored: StoredConfig = membershipConfig;
  if (membershipConfig.transactions) stored = { transactional: membershipConfig };
  else if (usesZones(membershipConfig.layout)) stored = { zoned: membershipConfig };
  return { space: 'meta', name: MEMBERSHIP_CONFIG, bytes: encoded(stored) };
}

function configIn(stored: StoredConfig): MembershipConfig {
  const { transactional, zoned } = stored as WrappedConfig;
  return transactional ?? zoned ?? (stored as MembershipConfig);
}

export function newClusterEntry(isNewCluster: boolean): MetadataChange {
  return { space: 'meta', name: NEW_CLUSTER, bytes: isNewCluster ? encoded(true) : null };
}

export function membersEntry(members: Membership): MetadataChange {
  return { space: 'meta', name: MEMBERS, bytes: encoded(members) };
}

function decodeEntry(metadata: readonly MetadataEntry[], name: string): unknown {
  const entry = metadata.find((one) => one.name === name);
  if (entry === undefined) return undefined;
  try {
    return JSON.parse(new TextDecoder().decode(entry.bytes)) as unknown;
  } catch {
    throw damaged(name);
  }
}

/**
 * Allocates from shared buffers, because nearly every commit encodes metadata and a new buffer would cost more than the
 * encoding.
 */
const allocateBytes = slabAllocator(1_024);
const toUtf8 = new TextEncoder();

function encoded(value: object | string | true): Uint8Array {
  const text = JSON.stringify(value);
  const bytes = allocateBytes(utf8Length(text));
  toUtf8.encodeInto(text, bytes);
  return bytes;
}

function damaged(name: string): Error {
  return new Error(`The metadata entry "${name}" on this node's disk is damaged.`);
}
