/**
 * Encodes the frames (batches of requests or replies) that the SDK and a node exchange: the frame kind, then one column
 * per field.
 */
import { BALLOT_TIME_MAX, type Micros, type ProcessId } from '../../core/register/ballot.js';
import { POLICIES } from '../../core/policy.js';
import type { RebalanceStep } from '../../core/placement/ring.js';
import { oldNodeProblem } from '../../core/wire-version.js';
import type { LoadReport } from '../../ports/kv.js';
import { PING, type Hello, type NodeAddress, type PipeReply, type PipeRequest } from '../../ports/pipe.js';
import { readNodeName, readProcess, writeProcess } from './columns/ballot-column.js';
import { readByteArrays, writeByteArrays, readTexts, writeTexts } from './columns/variable-length-columns.js';
import { CodecError } from './codec-error.js';
import { readFrame, type FrameReader } from './frame-reader.js';
import { FrameWriter } from './frame-writer.js';
import { readNumbers, writeNumbers } from './columns/number-column.js';
import { readEnum, writeEnum } from './columns/reply-fields.js';
import { readReplies, writeReplies } from './columns/reply-columns.js';
import { readRequests, writeRequests } from './columns/request-columns.js';
import { readZonedMembership, writeZonedMembership } from './membership-codec.js';

const HELLO = 1;
const BATCH = 2;
const ECHO = 3;

/** The version field of a caller's handshake is fixed. The caller's real version is in the stream's header. */
export const OPENING_HELLO_VERSION = 8;

export const HELLO_NODES_MAX = 1_024;
export const CLUSTER_NAME_BYTES_MAX = 256;
const ADDRESS_BYTES_MAX = 512;

/** The first frame on each of a client connection's two streams. */
export interface ClientHello {
  readonly client: ProcessId;
  /** Identifies the connection within the client. Both of its streams use the same number. */
  readonly pipe: number;
  /** True if this stream carries the connection's large values. */
  readonly bulk: boolean;
}

/** The ID of the unrequested echo with which a node reports that a slow frame is still arriving. */
export const PROGRESS_ECHO_ID = 2 ** 31 - 1;

/** The first ID of the unrequested echo that carries a load report. */
const LOAD_ECHO_ID = 2 ** 31 - 2;
const NO_BYTES = new Uint8Array(0);

export interface Echo {
  readonly id: number;
  readonly key: string;
  readonly value: Uint8Array;
}

type ClientFrame =
  | { readonly kind: 'hello'; readonly hello: ClientHello }
  | { readonly kind: 'requests'; readonly requests: readonly PipeRequest[] }
  | { readonly kind: 'echo'; readonly echoes: readonly Echo[] };

type NodeFrame =
  | { readonly kind: 'hello'; readonly hello: Hello }
  | { readonly kind: 'replies'; readonly replies: readonly PipeReply[]; readonly clock: Micros }
  | { readonly kind: 'echo'; readonly ids: readonly number[]; readonly clock?: Micros; readonly lagMs?: number }
  | { readonly kind: 'load'; readonly report: LoadReport; readonly lastReceivedId: number };

const writer = new FrameWriter();

export function encodeClientHello(hello: ClientHello): Buffer {
  beginFrame(HELLO);
  writer.number(OPENING_HELLO_VERSION);
  writeProcess(writer, hello.client);
  writer.number(hello.pipe);
  writer.bool(hello.bulk);
  return writer.finish();
}

export function encodeRequests(batch: readonly PipeRequest[]): Buffer {
  beginFrame(BATCH);
  writeIds(batch);
  const requests = batch.map((item) => item.request);
  writeRequests(writer, requests);
  return writer.finish();
}

export function encodeEcho(batch: readonly Echo[]): Buffer {
  beginFrame(ECHO);
  writeIds(batch);
  const keys = batch.map((item) => item.key);
  writeTexts(writer, keys);
  const values = batch.map((item) => item.value);
  writeByteArrays(writer, values);
  return writer.finish();
}

/** Encodes the answer to an echo request. A ping's answer has the time and the lag as further IDs. */
export function encodeEchoReply(batch: readonly Echo[], now: () => Micros, lagMs?: () => number): Buffer {
  if (batch[0]?.id !== PING.id) return encodeEcho(batch);
  const ids = [PING.id, now(), ...(lagMs ? [Math.ceil(lagMs())] : [])];
  return encodeEcho(ids.map((id) => ({ ...PING, id })));
}

/** Encodes a load report as an echo whose IDs are its fields. */
export function encodeLoadReport({ queuedMs, isWriting }: LoadReport, lastReceivedId: number): Buffer {
  const fields = [LOAD_ECHO_ID, queuedMs, Number(isWriting), lastReceivedId];
  return encodeEcho(fields.map((id) => ({ id, key: '', value: NO_BYTES })));
}

/**
 * Encodes the handshake that a node sends to a client. `wireVersion` is the protocol version negotiated for the stream.
 */
export function encodeNodeHello(hello: Hello, wireVersion: number): Buffer {
  beginFrame(HELLO);
  writer.number(wireVersion);
  writer.text(hello.cluster);
  writeProcess(writer, hello.process);
  writeEnum(writer, POLICIES, hello.policy);
  writer.number(hello.policyEpoch);
  writer.number(hello.replicas);
  writer.array(hello.nodes.length * 2);
  for (const node of hello.nodes) {
    writer.text(node.id);
    writer.text(node.address);
  }
  writeRebalanceStep(hello.move);
  writer.number(hello.membersEpoch);
  writer.number(hello.clock);
  writer.text(hello.slowNode ?? '');
  if (hasZones(hello)) writeZones(hello);
  else if (hello.lost?.length) writeNodeNames(hello.lost);
  return writer.finish();
}

export function encodeReplies(batch: readonly PipeReply[], clock: Micros): Buffer {
  beginFrame(BATCH);
  writer.number(clock);
  writeIds(batch);
  const replies = batch.map((item) => item.reply);
  writeReplies(writer, replies);
  return writer.finish();
}

export function decodeClientFrame(message: Buffer): ClientFrame {
  return readFrame(message, readClientFrame);
}

export function decodeNodeFrame(message: Buffer): NodeFrame {
  return readFrame(message, readNodeFrame);
}

function readClientFrame(reader: FrameReader): ClientFrame {
  const kind = reader.uint(ECHO);
  if (kind === HELLO) {
    return { kind: 'hello', hello: readClientHello(reader) };
  }
  if (kind !== BATCH && kind !== ECHO) throw new CodecError(`received a frame of unknown kind ${kind}`);
  const ids = readIds(reader);
  return kind === BATCH ? readBatch(reader, ids) : readEcho(reader, ids);
}

function readNodeFrame(reader: FrameReader): NodeFrame {
  const kind = reader.uint(ECHO);
  if (kind === HELLO) return { kind: 'hello', hello: readNodeHello(reader) };
  if (kind === ECHO) return nodeEchoOf(readEcho(reader, readIds(reader)).echoes.map((echo) => echo.id));
  if (kind !== BATCH) throw new CodecError(`received a frame of unknown kind ${kind}`);
  const clock = reader.uint(Number.MAX_SAFE_INTEGER);
  const ids = readIds(reader);
  const replies = readReplies(reader, ids.length);
  return { kind: 'replies', clock, replies: replies.map((reply, i) => ({ id: ids[i]!, reply })) };
}

function nodeEchoOf(ids: readonly number[]): NodeFrame {
  const [first, queuedMs = 0, isWriting = 0, lastReceivedId = 0] = ids;
  if (first === PING.id)
    return { kind: 'echo', ids: [first], clock: ids[1], ...(ids[2] !== undefined && { lagMs: ids[2] }) };
  if (first !== LOAD_ECHO_ID) return { kind: 'echo', ids };
  return { kind: 'load', report: { queuedMs, isWriting: isWriting === 1 }, lastReceivedId };
}

function readBatch(reader: FrameReader, ids: readonly number[]): ClientFrame {
  const requests = readRequests(reader, ids.length);
  return { kind: 'requests', requests: requests.map((request, i) => ({ id: ids[i]!, request })) };
}

function readEcho(reader: FrameReader, ids: readonly number[]): { readonly kind: 'echo'; readonly echoes: Echo[] } {
  const keys = readTexts(reader, ids.length);
  const values = readByteArrays(reader, ids.length);
  return { kind: 'echo', echoes: ids.map((id, i) => ({ id, key: keys[i]!, value: values[i]! })) };
}

function readClientHello(reader: FrameReader): ClientHello {
  readWireVersion(reader);
  return { client: readProcess(reader), pipe: reader.uint(Number.MAX_SAFE_INTEGER), bulk: reader.bool() };
}

function readNodeHello(reader: FrameReader): Hello {
  const wireVersion = readWireVersion(reader);
  const cluster = reader.text(CLUSTER_NAME_BYTES_MAX);
  const process = readProcess(reader);
  const problem = oldNodeProblem(process.node, wireVersion);
  if (problem !== undefined) throw new CodecError(problem);
  const policy = readEnum(reader, POLICIES);
  const policyEpoch = reader.uint(Number.MAX_SAFE_INTEGER);
  const replicas = reader.uint(HELLO_NODES_MAX);
  const count = reader.array(HELLO_NODES_MAX * 2);
  const nodes: NodeAddress[] = [];
  for (let i = 0; i < count; i += 2) nodes.push({ id: readNodeName(reader), address: reader.text(ADDRESS_BYTES_MAX) });
  const members = {
    replicas,
    nodes,
    move: readRebalanceStep(reader),
    membersEpoch: reader.uint(Number.MAX_SAFE_INTEGER),
  };
  const clock = reader.uint(BALLOT_TIME_MAX);
  const slow = !reader.emptyText() && { slowNode: readNodeName(reader) };
  const hello = { cluster, process, policy, policyEpoch, ...members, clock, ...slow };
  return reader.isAtEnd ? hello : withOptionalFields(reader, hello);
}

function withOptionalFields(reader: FrameReader, hello: Hello): Hello {
  const lost = readNodeNames(reader);
  if (reader.isAtEnd) return { ...hello, lost };
  const { zones, placement } = readZonedMembership(reader);
  return { ...hello, lost, zones, placement, move: hello.move && { ...hello.move, to: readZonedMembership(reader) } };
}

/** Whether a client needs a placement table to find the replicas of a key, now or after the current step. */
function hasZones({ zones, move }: Hello): boolean {
  return (zones ?? move?.to.zones) !== undefined;
}

function writeZones({ nodes, replicas, zones, placement, move, lost = [] }: Hello): void {
  // The optional list of lost nodes precedes the zones, so it is written even if it is empty.
  writeNodeNames(lost);
  writeZonedMembership(writer, { nodes: nodes.map(({ id }) => id), replicas, zones, placement });
  if (move !== null) writeZonedMembership(writer, move.to);
}

function writeRebalanceStep(move: RebalanceStep | null): void {
  writeNodeNames(move?.to.nodes ?? []);
  if (move === null) return;
  writer.number(move.to.replicas);
  writer.bool(move.isSettling);
}

function readRebalanceStep(reader: FrameReader): RebalanceStep | null {
  const nodes = readNodeNames(reader);
  if (nodes.length === 0) return null;
  return { to: { nodes, replicas: reader.uint(HELLO_NODES_MAX) }, isSettling: reader.bool() };
}

function writeNodeNames(nodes: readonly string[]): void {
  writer.array(nodes.length);
  for (const node of nodes) writer.text(node);
}

function readNodeNames(reader: FrameReader): string[] {
  return Array.from({ length: reader.array(HELLO_NODES_MAX) }, () => readNodeName(reader));
}

export function readWireVersion(reader: FrameReader): number {
  return reader.uint(0xffff);
}

function writeIds(batch: readonly { readonly id: number }[]): void {
  const ids = batch.map((item) => item.id);
  writeNumbers(writer, ids);
}

function readIds(reader: FrameReader): number[] {
  return readNumbers(reader, Number.MAX_SAFE_INTEGER);
}

function beginFrame(kind: number): void {
  writer.begin();
  writer.number(kind);
}
