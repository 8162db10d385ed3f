/** Schemas of the non-columnar peer messages: per-key consensus, repair and membership. */
import { ACKNOWLEDGED_KEPT, type AcknowledgedWrite } from '../../core/live/acknowledged-writes.js';
import { NO_BALLOT, NODE_NAME_LENGTH_MAX, type Ballot } from '../../core/register/ballot.js';
import type { NodeDelay, TimedWrite } from '../../core/live/peer-latency-samples.js';
import { DEPTH, LEAVES } from '../../core/repair/merkle-tree.js';
import type { KeyBallot } from '../../core/repair/merkle-comparison.js';
import { KEY_BYTES_MAX, LIST_BATCH_MAX, STREAM_PAGE_BYTES_MAX, STREAM_PAGE_KEYS_MAX } from '../../core/defaults.js';
import { RECENT_DEPTH_MAX } from '../../core/repair/recent-changes.js';
import type { StreamedRecord } from '../../core/register/replica-catch-up.js';
import { POLICIES, type PolicyState } from '../../core/policy.js';
import type { BackgroundMessage, RepairReply } from '../../core/repair/repair-message.js';
import type { PeerMessage, PeerReply } from '../../core/register/peer-message.js';
import type { SkewEvidence } from '../../core/register/register.js';
import { CodecError } from './codec-error.js';
import type { FrameReader } from './frame-reader.js';
import type { FrameWriter } from './frame-writer.js';
import {
  addedFlag,
  optional,
  ballotField,
  bytesField,
  flag,
  group,
  keyField,
  list,
  incarnationField,
  maybe,
  messageCodec,
  micros,
  text,
  uint,
  versionField,
  word,
  type Field,
  type MessageCodec,
} from './field-codecs.js';
import { checkField, createdField, markField, rangeField, rowsField } from './range-codec.js';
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
const wordsField: Field<Uint32Array> = {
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
const reason: Field<string> = {
  pack: (words) => words.slice(0, REASON_CHARACTERS_MAX),
  unpack: (raw) => text(REASON_CHARACTERS_MAX).unpack(raw),
};

/** A codec for Paxos ballots that rejects the empty ballot, NO_BALLOT. */
const minted: Field<Ballot> = {
  pack: (ballot) => ballotField.pack(ballot),
  unpack: (raw) => {
    const ballot = ballotField.unpack(raw);
    if (ballot === NO_BALLOT) throw new CodecError('the message contains a ballot without a node name');
    return ballot;
  },
};

const skewEvidence = maybe(group<SkewEvidence>({ above: minted, clock: uint() }));

export const peerMessages = messageCodec<PeerMessage>({
  prepare: { key: keyField, ballot: minted, skewEvidence },
  accept: { key: keyField, ballot: minted, state, skewEvidence, base: maybe(ballotField) },
  read: { key: keyField, known: ballotField },
});

export const peerReplies = messageCodec<PeerReply>({
  promised: {
    accepted: ballotField,
    state: optional(state),
    maxOpTime: micros,
    incarnation: incarnationField,
    floor: ballotField,
  },
  accepted: {},
  same: {},
  found: { accepted: ballotField, state: optional(state) },
  nack: { promised: ballotField, accepted: ballotField },
  skew: { clock: uint() },
  alarm: { reason },
  refused: { code: word(['OVERLOADED', 'STALE_EPOCH', 'UNAVAILABLE']) },
});

/** A duration sent as whole microseconds. Infinity (no response) is sent as null. */
const milliseconds: Field<number> = {
  pack: (ms) => (ms === Infinity ? null : Math.round(ms * 1_000)),
  unpack: (raw) => (raw === null ? Infinity : micros.unpack(raw) / 1_000),
};

const timedWrite = group<TimedWrite>({
  required: uint(REPLICAS_MAX),
  delays: list(
    group<NodeDelay>({ node: text(NODE_NAME_LENGTH_MAX), there: milliseconds, back: milliseconds }),
    REPLICAS_MAX,
  ),
});

const nodeName = text(NODE_NAME_LENGTH_MAX);

const policyState = group<PolicyState>({ epoch: uint(0xffff_ffff), policy: word(POLICIES), settled: flag });

export const repairRequests = messageCodec<BackgroundMessage>({
  inspect: { key: keyField },
  collect: { key: keyField, accepted: ballotField, before: micros },
  hint: { target: text(NODE_NAME_LENGTH_MAX), key: keyField, ballot: ballotField, state },
  settle: { key: keyField, ballot: ballotField, state },
  roots: { groups: list(replicaSetName, GROUPS_MAX) },
  children: { group: replicaSetName, level: uint(DEPTH), nodes: list(uint(LEAVES), NODES_MAX) },
  leaves: { group: replicaSetName, leaves: list(uint(LEAVES - 1), NODES_MAX) },
  barrier: { epoch: uint(0xffff_ffff) },
  policy: { policyState },
  acknowledged: { key: keyField },
  membership: { config: configField, votes: flag, isNewCluster: addedFlag },
  exchange: { voterId: voterField, hasSynced: flag },
  moved: { epoch: uint(0xffff_ffff) },
  ahead: { after: text(KEY_BYTES_MAX), epoch: uint(0xffff_ffff) },
  record: { key: keyField, settled: flag },
  range: {
    range: rangeField,
    limit: uint(LIST_BATCH_MAX),
    valuesFrom: list(nodeName, NODES_MAX),
    digestOnly: flag,
    check: optional(checkField),
  },
  recent: {
    group: replicaSetName,
    leaves: list(uint(LEAVES - 1), NODES_MAX),
    depth: uint(RECENT_DEPTH_MAX),
    hashes: list(uint(0xffff_ffff), NODES_MAX * RECENT_DEPTH_MAX),
  },
  stream: {
    groups: list(replicaSetName, GROUPS_MAX),
    after: text(KEY_BYTES_MAX),
    limit: uint(STREAM_PAGE_KEYS_MAX),
    bytesMax: uint(STREAM_PAGE_BYTES_MAX),
  },
});

const keyBallots = list(group<KeyBallot>({ key: keyField, accepted: ballotField }), KEYS_MAX);

export const repairReplies = messageCodec<RepairReply>({
  inspected: {
    promised: ballotField,
    accepted: ballotField,
    isTombstone: flag,
    maxOpTime: micros,
    epoch: uint(0xffff_ffff),
  },
  collected: { removed: flag },
  hinted: { kept: flag },
  settled: { settled: flag },
  policy: { policyState },
  barrier: { done: flag, permille: uint(1_000), keys: uint() },
  digests: { digests: wordsField },
  keys: { keys: keyBallots },
  declined: { reason },
  acknowledged: {
    writes: list(group<AcknowledgedWrite>({ version: versionField, at: micros }), ACKNOWLEDGED_KEPT),
    timed: optional(timedWrite),
  },
  membership: { config: configField, votes: flag, lossEvidence: reason, isNewCluster: addedFlag },
  moved: { permille: uint(1_000) },
  ahead: { keys: list(keyField, KEYS_MAX), more: flag, floor: ballotField },
  record: { accepted: ballotField, state: optional(state), maxOpTime: micros },
  rows: {
    rows: rowsField,
    digest: optional(wordsField),
    through: optional(keyField),
    mark: markField,
    isChecked: flag,
    created: optional(createdField),
  },
  recent: { keys: keyBallots, remainders: wordsField },
  records: {
    records: list(
      group<StreamedRecord>({ key: keyField, accepted: ballotField, state: optional(state), maxOpTime: micros }),
      STREAM_PAGE_KEYS_MAX,
    ),
    through: optional(keyField),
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
