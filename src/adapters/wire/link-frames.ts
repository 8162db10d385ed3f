/** Encodes request frames between nodes: the sender's WAL position, the frame kind, then the columns. */
import type { ProcessId } from '../../core/register/ballot.js';
import { FRAME_OPERATIONS_MAX } from '../../core/defaults.js';
import type { WalPosition } from '../../core/members/wal-position.js';
import type { Membership } from '../../core/placement/ring.js';
import type { PeerMessage, ReadMessage, WriteMessage } from '../../core/register/peer-message.js';
import { requestProblem, type Request } from '../../core/requests/request.js';
import type { SoftwareVersion } from '../../core/wire-version.js';
import type { PackedOwnerWrites } from '../../ports/codecs.js';
import type { Epochs, Heartbeat, RequestFrame } from '../../ports/peers.js';
import {
  readBallots,
  readIncarnationText,
  readNodeName,
  readProcess,
  writeBallots,
  writeProcess,
} from './columns/ballot-column.js';
import {
  fitsColumns,
  readAccepts,
  readKeys,
  readPrepares,
  writeAccepts,
  writePrepares,
} from './columns/consensus-columns.js';
import { writeTexts } from './columns/variable-length-columns.js';
import { CodecError } from './codec-error.js';
import { replicationCodec, readMutations, toMutateRequest } from './replication-codec.js';
import { readFrame, type FrameReader } from './frame-reader.js';
import { FrameWriter } from './frame-writer.js';
import { readHeartbeatFlags, writeHeartbeatFlags } from './heartbeat-flags.js';
import { CLUSTER_NAME_BYTES_MAX, HELLO_NODES_MAX, OPENING_HELLO_VERSION, readWireVersion } from './pipe-frames.js';
import { peerMessageCodec, readMessages, repairRequestCodec, writeMessages } from './message-codec.js';
import { readRequests, writeRequests } from './columns/request-columns.js';
import { readZonedMembership, writeZonedMembership } from './membership-codec.js';

const HELLO = 1;
const HEARTBEAT = 2;
const PREPARE = 3;
const ACCEPT = 4;
const READ = 5;
const FORWARD = 6;
const REPAIR = 7;
const OWNER_WRITE = 8;
const COMPARE = 9;
const WRITE = 10;
const PREPARE_COLUMNS = 11;
const ACCEPT_COLUMNS = 12;
const CLAIM = 13;
const KIND_NUMBERS = {
  claim: CLAIM,
  prepare: PREPARE,
  accept: ACCEPT,
  read: READ,
  forward: FORWARD,
  repair: REPAIR,
  ownerWrite: OWNER_WRITE,
  compare: COMPARE,
  write: WRITE,
} as const;
const RELEASE_BYTES_MAX = 256;
const EPOCH_MAX = 0xffff_ffff;
export const FRAME_ID_MAX = Number.MAX_SAFE_INTEGER;

/** The handshake that both sides send on each stream of a peer link. */
export interface LinkHello {
  readonly cluster: string;
  readonly process: ProcessId;
  readonly epochs: Epochs;
  readonly members: Membership;
  /** The name of the intended recipient. */
  readonly to: string;
  /**
   * A number that identifies this peer connection within the connecting process. Both streams of the connection send
   * the same number.
   */
  readonly link: number;
  /** True if this stream carries the connection's large values. */
  readonly bulk: boolean;
  /** The ID and position of the sender's write-ahead log. */
  readonly log: WalPosition;
  /** The accepting node's release and the negotiated wire version. The connecting node sends none. */
  readonly software?: SoftwareVersion | undefined;
}

type LinkRequest =
  | FrameWithWalPosition<RequestFrame | Heartbeat>
  | { readonly kind: 'hello'; readonly hello: LinkHello };

/** A frame with its sender's durable WAL position at the time of sending. */
export interface FrameWithWalPosition<F> {
  readonly kind: 'positioned';
  readonly position: number;
  readonly frame: F;
}

const writer = new FrameWriter();

/** Encodes a request frame. The same buffer can be sent to all peers. */
export function encodeRequestFrame(frame: RequestFrame | Heartbeat, position: number): Buffer {
  writer.begin().number(position);
  if (frame.kind === 'heartbeat') {
    writer.number(HEARTBEAT);
    writer.number(frame.sentMs);
    writeHeartbeatFlags(writer, frame);
    return writer.finish();
  }
  const kind = kindNumberOf(frame);
  writer.number(kind);
  writer.number(frame.id);
  writer.bool(frame.bulk);
  writeEpochs(writer, frame.epochs);
  writer.number(frame.messages.length);
  writeColumns(frame, kind);
  return writer.finish();
}

/** Encodes the handshake, which has the same format in both directions. */
export function encodeLinkHello(hello: LinkHello): Buffer {
  writer.begin().number(0);
  writer.number(HELLO);
  writeLinkHello(writer, hello);
  return writer.finish();
}

/** Decodes a request frame or a handshake from another node. Throws a CodecError for malformed input. */
export function decodeLinkRequest(message: Buffer): LinkRequest {
  return readFrame(message, readLinkRequest);
}

function writeLinkHello(to: FrameWriter, hello: LinkHello): void {
  const { software } = hello;
  to.number(software?.wireVersion ?? OPENING_HELLO_VERSION);
  to.text(hello.cluster);
  writeProcess(to, hello.process);
  writeEpochs(to, hello.epochs);
  writeMembership(to, hello.members);
  to.text(hello.to);
  to.number(hello.link);
  to.bool(hello.bulk);
  to.text(hello.log.log);
  to.number(hello.log.position);
  if (software !== undefined) to.text(software.release);
  const { nodes, replicas, zones } = hello.members;
  if (zones !== undefined) writeZonedMembership(to, { nodes, replicas, zones });
}

export function readLinkHello(reader: FrameReader): LinkHello {
  const wireVersion = readWireVersion(reader);
  const hello = {
    cluster: reader.text(CLUSTER_NAME_BYTES_MAX),
    process: readProcess(reader),
    epochs: readEpochs(reader),
    members: readMembership(reader),
    to: readNodeName(reader),
    link: reader.uint(FRAME_ID_MAX),
    bulk: reader.bool(),
    log: { log: readIncarnationText(reader), position: reader.uint(Number.MAX_SAFE_INTEGER) },
    ...(wireVersion > OPENING_HELLO_VERSION && { software: { wireVersion, release: reader.text(RELEASE_BYTES_MAX) } }),
  };
  return reader.isAtEnd ? hello : { ...hello, members: readZonedMembership(reader) };
}

function writeMembership(to: FrameWriter, { nodes, replicas }: Membership): void {
  to.number(replicas);
  to.array(nodes.length);
  for (const node of nodes) to.text(node);
}

function readMembership(reader: FrameReader): Membership {
  const replicas = reader.uint(HELLO_NODES_MAX);
  const count = reader.array(HELLO_NODES_MAX);
  return { replicas, nodes: Array.from({ length: count }, () => readNodeName(reader)) };
}

function kindNumberOf(frame: RequestFrame): number {
  if (frame.kind === 'prepare' && frame.messages.every(fitsColumns)) return PREPARE_COLUMNS;
  if (frame.kind === 'accept' && frame.messages.every(fitsColumns)) return ACCEPT_COLUMNS;
  return KIND_NUMBERS[frame.kind];
}

function writeColumns(frame: RequestFrame, kind: number): void {
  switch (frame.kind) {
    case 'prepare':
      if (kind === PREPARE_COLUMNS) return writePrepares(writer, frame.messages);
      return writeMessages(writer, peerMessageCodec, frame.messages);
    case 'accept':
      if (kind === ACCEPT_COLUMNS) return writeAccepts(writer, frame.messages);
      return writeMessages(writer, peerMessageCodec, frame.messages);
    case 'claim':
      return writeAccepts(writer, frame.messages);
    case 'read':
      return writeMessages(writer, peerMessageCodec, frame.messages);
    case 'ownerWrite':
      return writer.putBytes(writer.column(frame.packed.length), frame.packed);
    case 'write': {
      const requests = frame.messages.map(toMutateRequest);
      writeRequests(writer, requests);
      return writeBallots(
        writer,
        frame.messages.map(({ base }) => base),
      );
    }
    case 'compare': {
      const keys = frame.messages.map(({ key }) => key);
      writeTexts(writer, keys);
      return writeBallots(
        writer,
        frame.messages.map(({ known }) => known),
      );
    }
    case 'forward':
      return writeRequests(writer, frame.messages);
    case 'repair':
      return writeMessages(writer, repairRequestCodec, frame.messages);
  }
}

function readLinkRequest(reader: FrameReader): LinkRequest {
  const position = reader.uint(Number.MAX_SAFE_INTEGER);
  const kind = reader.uint(CLAIM);
  if (kind === HELLO) return { kind: 'hello', hello: readLinkHello(reader) };
  return { kind: 'positioned', position, frame: readRequestFrame(reader, kind) };
}

function readRequestFrame(reader: FrameReader, kind: number): RequestFrame | Heartbeat {
  if (kind === HEARTBEAT) return { kind: 'heartbeat', sentMs: reader.number(), ...readHeartbeatFlags(reader) };
  const id = reader.uint(FRAME_ID_MAX);
  const bulk = reader.bool();
  const epochs = readEpochs(reader);
  const count = reader.uint(FRAME_OPERATIONS_MAX);
  switch (kind) {
    case PREPARE:
      return { kind: 'prepare', id, bulk, epochs, messages: readPeerMessages(reader, count, 'prepare') };
    case ACCEPT:
      return { kind: 'accept', id, bulk, epochs, messages: readPeerMessages(reader, count, 'accept') };
    case PREPARE_COLUMNS:
      return { kind: 'prepare', id, bulk, epochs, messages: readPrepares(reader, count) };
    case ACCEPT_COLUMNS:
      return { kind: 'accept', id, bulk, epochs, messages: readAccepts(reader, count) };
    case CLAIM:
      return { kind: 'claim', id, bulk, epochs, messages: readAccepts(reader, count) };
    case READ:
      return { kind: 'read', id, bulk, epochs, messages: readPeerMessages(reader, count, 'read') };
    case COMPARE:
      return { kind: 'compare', id, bulk, epochs, messages: readCompareMessages(reader, count) };
    case WRITE:
      return { kind: 'write', id, bulk, epochs, messages: readWrites(reader, count) };
    case OWNER_WRITE: {
      const { context, messages, packed } = readPackedOwnerWrites(reader, count);
      return { kind: 'ownerWrite', id, bulk, epochs, context, messages, packed };
    }
    case FORWARD:
      return { kind: 'forward', id, bulk, epochs, messages: readRequests(reader, count).map(checkForwarded) };
    case REPAIR:
      return { kind: 'repair', id, bulk, epochs, messages: readMessages(reader, repairRequestCodec, count) };
    default:
      throw new CodecError(`received a frame of unknown kind ${kind}`);
  }
}

function readPeerMessages<K extends PeerMessage['kind']>(reader: FrameReader, count: number, kind: K) {
  const messages = readMessages(reader, peerMessageCodec, count);
  if (messages.some((message) => message.kind !== kind))
    throw new CodecError(`the "${kind}" frame contains messages of another kind`);
  return messages as Extract<PeerMessage, { readonly kind: K }>[];
}

function readCompareMessages(reader: FrameReader, count: number): ReadMessage[] {
  const keys = readKeys(reader, count);
  const known = readBallots(reader, count, true);
  return keys.map((key, i) => ({ kind: 'read', key, known: known[i]! }));
}

function readWrites(reader: FrameReader, count: number): WriteMessage[] {
  const requests = readMutations(reader, count);
  const bases = readBallots(reader, count, true);
  return requests.map(({ key, operation }, i) => ({ kind: 'write', key, operation, base: bases[i]! }));
}

function readPackedOwnerWrites(reader: FrameReader, count: number): PackedOwnerWrites {
  const { at, length } = reader.openColumn();
  const packed = reader.getBytes(at, length);
  const { context, messages } = replicationCodec.unpack(packed);
  if (messages.length !== count)
    throw new CodecError('the number of writes in the replication frame does not match its header');
  return { context, messages, packed };
}

function checkForwarded(request: Request): Request {
  const problem = requestProblem(request);
  if (problem !== undefined) throw new CodecError(problem);
  return request;
}

function writeEpochs(to: FrameWriter, epochs: Epochs): void {
  to.number(epochs.policy);
  to.number(epochs.config);
}

function readEpochs(reader: FrameReader): Epochs {
  return { policy: reader.uint(EPOCH_MAX), config: reader.uint(EPOCH_MAX) };
}
