/** Schemas of the non-columnar peer messages: per-key consensus, repair and membership. */
import { ACKED_WRITES_PER_KEY, type AcknowledgedWrite } from '../../core/live/acknowledged-writes.js';
import { NO_BALLOT, NODE_NAME_LENGTH_MAX, type Ballot } from '../../core/register/ballot.js';
import type { NodeDelay, TimedWrite } from '../../core/live/peer-latency-samples.js';
import { DEPTH, LEAF_COUNT } from '../../core/repair/merkle-tree.js';
import type { KeyBallot } from '../../core/repair/merkle-comparison.js';
import { KEY_BYTES_MAX, LIST_BATCH_MAX, STREAM_PAGE_BYTES_MAX, STREAM_PAGE_KEYS_MAX } from '../../core/defaults.js';
import { RECENT_KEYS_PER_LEAF } from '../../core/repair/recent-changes.js';
import type { StreamedRecord } from '../../core/register/replica-catch-up.js';
import { POLICIES, type PolicyState } from '../../core/policy.js';
import type { BackgroundMessage, RepairReply } from '../../core/repair/repair-message.js';
import type { PeerMessage, PeerReply } from '../../core/register/peer-message.js';
import { areSortedEntries, type EncodedHistory } from '../../core/register/op-history.js';
import type { SkewEvidence } from '../../core/register/register.js';
import { CodecError } from './codec-error.js';
import type { FrameReader } from './frame-reader.js';
import type { FrameWriter } from './frame-writer.js';
import {
  optionalTrailing,
  optionalTrailingFlag,
  nullable,
  ballotField,
  bytesField,
  flag,
  objectField,
  keyField,
  list,
  incarnationField,
  orUndefined,
  messageCodec,
  microsField,
  text,
  uint,
  versionField,
  enumField,
  type FieldCodec,
  type MessageCodec,
} from './field-codecs.js';
import { creationCheckField, createdBoundsField, creationMarkField, rangeField, rowsField } from './range-codec.js';
import { stateField as state } from './state-codec.js';
import { configField, voterField } from './membership-codec.js';

const REASON_CHARACTERS_MAX = 1_024;
const GROUPS_MAX = 10_000;
const NODES_MAX = 1_024;
const KEYS_MAX = 100_000;
const REPLICAS_MAX = 64;

/**
 * The codec for the name of a replica set. The length limit fits the node names from both before and after a rebalance.
 */
const replicaSetName = text(NODE_NAME_LENGTH_MAX * 32);

/** An array of little-endian 32-bit integers. */
const uint32ArrayField: FieldCodec<Uint32Array> = {
  pack: (words) => {
    const bytes = new Uint8Array(words.length * 4);
    const view = new DataView(bytes.buffer);
    words.forEach((value, index) => {
      view.setUint32(index * 4, value, true);
    });
    return bytes;
  },
  unpack: (raw) => {
    const bytes = bytesField.unpack(raw);
    if (bytes.length % 4 !== 0) throw new CodecError('the list of Merkle tree digests is truncated');
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    return Uint32Array.from({ length: bytes.length / 4 }, (_, index) => view.getUint32(index * 4, true));
  },
};

/** A human-readable reason, truncated to the length limit. */
const reason: FieldCodec<string> = {
  pack: (words) => words.slice(0, REASON_CHARACTERS_MAX),
  unpack: (raw) => text(REASON_CHARACTERS_MAX).unpack(raw),
};

/** A codec for Paxos ballots that rejects the empty ballot, NO_BALLOT. */
const nonEmptyBallotField: FieldCodec<Ballot> = {
  pack: (ballot) => ballotField.pack(ballot),
  unpack: (raw) => {
    const ballot = ballotField.unpack(raw);
    if (ballot === NO_BALLOT) throw new CodecError('the message contains a ballot without a node name');
    return ballot;
  },
};

const skewEvidence = orUndefined(objectField<SkewEvidence>({ above: nonEmptyBallotField, clock: uint() }));

const historyEntriesField: FieldCodec<Uint8Array> = {
  pack: (bytes) => bytes,
  unpack: (raw) => {
    const bytes = bytesField.unpack(raw);
    if (!areSortedEntries(bytes)) throw new CodecError("the key's history is malformed");
    return new Uint8Array(bytes);
  },
};

const history = optionalTrailing(
  objectField<EncodedHistory>({ floor: nullable(microsField), bytes: historyEntriesField }),
);

export const peerMessageCodec = messageCodec<PeerMessage>({
  prepare: { key: keyField, ballot: nonEmptyBallotField, skewEvidence, history: optionalTrailing(ballotField) },
  accept: { key: keyField, ballot: nonEmptyBallotField, state, skewEvidence, base: orUndefined(ballotField), history },
  read: { key: keyField, known: ballotField },
});

export const peerReplyCodec = messageCodec<PeerReply>({
  promised: {
    accepted: ballotField,
    state: nullable(state),
    maxOpTime: microsField,
    incarnation: incarnationField,
    floor: ballotField,
    history,
  },
  accepted: {},
  same: {},
  found: { accepted: ballotField, state: nullable(state) },
  nack: { promised: ballotField, accepted: ballotField },
  skew: { clock: uint() },
  alarm: { reason },
  refused: { code: enumField(['OVERLOADED', 'STALE_EPOCH', 'UNAVAILABLE']) },
});

/** A duration sent as whole microseconds. Infinity (no response) is sent as null. */
const durationMsField: FieldCodec<number> = {
  pack: (ms) => (ms === Infinity ? null : Math.round(ms * 1_000)),
  unpack: (raw) => (raw === null ? Infinity : microsField.unpack(raw) / 1_000),
};

const timedWrite = objectField<TimedWrite>({
  required: uint(REPLICAS_MAX),
  delays: list(
    objectField<NodeDelay>({ node: text(NODE_NAME_LENGTH_MAX), there: durationMsField, back: durationMsField }),
    REPLICAS_MAX,
  ),
});

const nodeName = text(NODE_NAME_LENGTH_MAX);

const policyState = objectField<PolicyState>({ epoch: uint(0xffff_ffff), policy: enumField(POLICIES), settled: flag });

export const repairRequestCodec = messageCodec<BackgroundMessage>({
  inspect: { key: keyField },
  collect: { key: keyField, accepted: ballotField, before: microsField },
  hint: { target: text(NODE_NAME_LENGTH_MAX), key: keyField, ballot: ballotField, state },
  settle: { key: keyField, ballot: ballotField, state },
  roots: { groups: list(replicaSetName, GROUPS_MAX) },
  children: { group: replicaSetName, level: uint(DEPTH), nodes: list(uint(LEAF_COUNT), NODES_MAX) },
  leaves: { group: replicaSetName, leaves: list(uint(LEAF_COUNT - 1), NODES_MAX) },
  barrier: { epoch: uint(0xffff_ffff) },
  policy: { policyState },
  acknowledged: { key: keyField },
  membership: { config: configField, votes: flag, isNewCluster: optionalTrailingFlag },
  exchange: { voterId: voterField, hasSynced: flag },
  moved: { epoch: uint(0xffff_ffff) },
  ahead: { after: text(KEY_BYTES_MAX), epoch: uint(0xffff_ffff) },
  record: { key: keyField, settled: flag },
  range: {
    range: rangeField,
    limit: uint(LIST_BATCH_MAX),
    valuesFrom: list(nodeName, NODES_MAX),
    digestOnly: flag,
    check: nullable(creationCheckField),
  },
  recent: {
    group: replicaSetName,
    leaves: list(uint(LEAF_COUNT - 1), NODES_MAX),
    depth: uint(RECENT_KEYS_PER_LEAF),
    hashes: list(uint(0xffff_ffff), NODES_MAX * RECENT_KEYS_PER_LEAF),
  },
  stream: {
    groups: list(replicaSetName, GROUPS_MAX),
    after: text(KEY_BYTES_MAX),
    limit: uint(STREAM_PAGE_KEYS_MAX),
    bytesMax: uint(STREAM_PAGE_BYTES_MAX),
  },
});

const keyBallots = list(objectField<KeyBallot>({ key: keyField, accepted: ballotField }), KEYS_MAX);

export const repairReplyCodec = messageCodec<RepairReply>({
  inspected: {
    promised: ballotField,
    accepted: ballotField,
    isTombstone: flag,
    maxOpTime: microsField,
    epoch: uint(0xffff_ffff),
  },
  collected: { removed: flag },
  hinted: { kept: flag },
  settled: { settled: flag },
  policy: { policyState },
  barrier: { done: flag, permille: uint(1_000), keys: uint() },
  digests: { digests: uint32ArrayField },
  keys: { keys: keyBallots },
  declined: { reason },
  acknowledged: {
    writes: list(objectField<AcknowledgedWrite>({ version: versionField, at: microsField }), ACKED_WRITES_PER_KEY),
    timed: nullable(timedWrite),
  },
  membership: { config: configField, votes: flag, lossEvidence: reason, isNewCluster: optionalTrailingFlag },
  moved: { permille: uint(1_000) },
  ahead: { keys: list(keyField, KEYS_MAX), more: flag, floor: ballotField },
  record: { accepted: ballotField, state: nullable(state), maxOpTime: microsField },
  rows: {
    rows: rowsField,
    digest: nullable(uint32ArrayField),
    through: nullable(keyField),
    mark: creationMarkField,
    isChecked: flag,
    created: nullable(createdBoundsField),
  },
  recent: { keys: keyBallots, remainders: uint32ArrayField },
  records: {
    records: list(
      objectField<StreamedRecord>({
        key: keyField,
        accepted: ballotField,
        state: nullable(state),
        maxOpTime: microsField,
      }),
      STREAM_PAGE_KEYS_MAX,
    ),
    through: nullable(keyField),
    scanned: uint(),
    scannedValues: uint(),
    storedValues: uint(),
  },
});

/** Packs the messages into one byte array and appends it to the frame. */
export function writeMessages<M>(writer: FrameWriter, codec: MessageCodec<M>, messages: readonly M[]): void {
  const packed = codec.packAll(messages);
  writer.putBytes(writer.column(packed.length), packed);
}

export function readMessages<M>(reader: FrameReader, codec: MessageCodec<M>, count: number): M[] {
  const { at, length } = reader.openColumn();
  const messages = codec.unpackAll(reader.getBytes(at, length));
  if (messages.length !== count)
    throw new CodecError(`the frame contains ${messages.length} messages, but ${count} are expected`);
  return messages;
}
