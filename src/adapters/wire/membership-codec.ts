/** Encodes the membership configuration. */
import type { MembershipConfig, VoterId } from '../../core/members/membership-config.js';
import type { Layout, MemberAddress } from '../../core/members/rebalance-plan.js';
import { HASH_BUCKET_COUNT, type ReplicaSet } from '../../core/placement/placement-table.js';
import { zoneOf } from '../../core/placement/zones.js';
import { NODE_NAME_LENGTH_MAX } from '../../core/register/ballot.js';
import type { Membership, RebalanceStep } from '../../core/placement/ring.js';
import { CodecError } from './codec-error.js';
import {
  optionalTrailingFlag,
  flag,
  objectField,
  incarnationField,
  list,
  orUndefined,
  messageCodec,
  nullable,
  text,
  uint,
  type FieldCodec,
} from './field-codecs.js';
import type { FrameReader } from './frame-reader.js';
import type { FrameWriter } from './frame-writer.js';

const NODES_MAX = 1_024;
const REPLICAS_MAX = 64;
/**
 * The maximum number of hash ranges in a placement table. It exceeds the number of hash buckets because, while a cluster
 * adopts zones, ranges also end at the old ring's virtual nodes.
 */
const RANGES_MAX = 2 * HASH_BUCKET_COUNT;
/** Fits a 253-character host name and a port. */
const ADDRESS_LENGTH_MAX = 260;

export const voterField = objectField<VoterId>({ node: text(NODE_NAME_LENGTH_MAX), log: incarnationField });

const nodeName = text(NODE_NAME_LENGTH_MAX);

/** A map keyed by node name. It is sent as pairs because a node name may not be a safe object key. */
function mapByNodeField<T>(field: FieldCodec<T>): FieldCodec<Readonly<{ [node: string]: T }>> {
  const pairs = list(objectField<{ node: string; of: T }>({ node: nodeName, of: field }), NODES_MAX);
  return {
    pack: (byNode) => pairs.pack(Object.entries(byNode).map(([node, of]) => ({ node, of }))),
    unpack: (raw) => Object.fromEntries(pairs.unpack(raw).map(({ node, of }) => [node, of])),
  };
}

type ZoneFields = Pick<Membership, 'zones' | 'placement' | 'targetPlacement'>;

const replicaSet = objectField<ReplicaSet>({
  nodes: list(uint(NODES_MAX), REPLICAS_MAX),
  ends: list(uint(0xffff_ffff), RANGES_MAX),
});
const placementTableField = orUndefined(list(replicaSet, RANGES_MAX));
const zoneFields = objectField<ZoneFields>({
  zones: orUndefined(mapByNodeField(nodeName)),
  placement: placementTableField,
  targetPlacement: placementTableField,
});

/** Like `group`, but appends the zone fields as one more item if the membership has zones. */
function withZoneFields<T extends Membership>(
  fields: Parameters<typeof objectField<Omit<T, keyof ZoneFields>>>[0],
): FieldCodec<T> {
  const plain = objectField(fields);
  const { length } = Object.keys(fields);
  return {
    pack: (value) => [...(plain.pack(value) as unknown[]), ...(value.zones ? [zoneFields.pack(value)] : [])],
    unpack: (raw) => {
      if (!Array.isArray(raw) || raw.length !== length + 1) return plain.unpack(raw) as T;
      const { nodes, replicas, ...rest } = plain.unpack(raw.slice(0, length)) as T;
      const present = Object.entries<unknown>(zoneFields.unpack(raw[length])).filter(
        ([, value]) => value !== undefined,
      );
      const members = { nodes, replicas, ...Object.fromEntries(present), ...rest } as T;
      if (!isConsistent(members)) throw new CodecError('the zones or the placement table do not match the nodes');
      return members;
    },
  };
}

function isConsistent({ nodes, replicas, zones, placement, targetPlacement }: Membership): boolean {
  const isValid = (set: ReplicaSet): boolean =>
    set.ends.length > 0 &&
    set.nodes.length === Math.max(1, Math.min(replicas, nodes.length)) &&
    set.nodes.every((index, at) => index < (set.nodes[at + 1] ?? nodes.length));
  return (
    nodes.every((node) => zoneOf(zones, node) !== undefined) &&
    [placement, targetPlacement].every((sets) => sets === undefined || (sets.length > 0 && sets.every(isValid)))
  );
}

const membership = withZoneFields<Membership>({ nodes: list(nodeName, NODES_MAX), replicas: uint(REPLICAS_MAX) });
const address = text(ADDRESS_LENGTH_MAX);
const memberAddress = objectField<MemberAddress>({ address, clients: address, http: address });
const layout = withZoneFields<Layout>({
  nodes: list(nodeName, NODES_MAX),
  replicas: uint(REPLICAS_MAX),
  addresses: mapByNodeField(memberAddress),
  goal: nullable(membership),
  move: nullable(objectField<RebalanceStep>({ to: membership, isSettling: flag })),
});

export const configField = objectField<MembershipConfig>({
  epoch: uint(0xffff_ffff),
  learner: nullable(voterField),
  logs: mapByNodeField(incarnationField),
  layout: nullable(layout),
  transactions: optionalTrailingFlag,
});

const handshakeMembersCodec = messageCodec<{ readonly kind: 'members'; readonly members: Membership }>({
  members: { members: membership },
});

/** Appends a membership, including any zones and placement, to a handshake. */
export function writeZonedMembership(writer: FrameWriter, members: Membership): void {
  const packed = handshakeMembersCodec.pack({ kind: 'members', members });
  writer.putBytes(writer.column(packed.length), packed);
}

export function readZonedMembership(reader: FrameReader): Membership {
  const { at, length } = reader.openColumn();
  return handshakeMembersCodec.unpack(reader.getBytes(at, length)).members;
}
