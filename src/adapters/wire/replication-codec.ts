/**
 * Encodes a batch of writes for replication and the write-ahead log: the shared timestamp and settings, the operations,
 * and for each one the ballot of the state that it applies to.
 *
 * Changes to retained outcomes use two request fields that have no other meaning here.
 * `timeoutMs` is 1 if the owner retains outcomes, and `idempotencyKey` is, unless all parts are empty:
 *
 *   dropped indexes, separated by commas | ";" | [recorder, idempotency key]
 */
import { FRAME_OPERATIONS_MAX } from '../../core/defaults.js';
import { WINDOW_ENTRIES_MAX } from '../../core/register/op-window.js';
import { NOTHING_DROPPED, type OwnerWriteMessage } from '../../core/register/owner-path.js';
import { requestProblem, type MutateRequest } from '../../core/requests/request.js';
import type { OwnerWriteCodec, OwnerWrites } from '../../ports/codecs.js';
import { readBallots, writeBallots } from './columns/ballot-column.js';
import { readRequests, writeRequests } from './columns/request-columns.js';
import { CodecError } from './codec-error.js';
import { readFrame, type FrameReader } from './frame-reader.js';
import { FrameWriter } from './frame-writer.js';
import type { Ballot } from '../../core/register/ballot.js';

const RETAINS_OUTCOMES_MARKER = 1;
const RETENTION_CHANGE = /^(\d+(?:,\d+)*)?;(?:([\da-f]{16})(.{1,255}))?$/s;

const writer = new FrameWriter();

export const replicationCodec: OwnerWriteCodec = {
  pack({ context, messages }) {
    writer.begin();
    writer.number(context.now);
    writer.number(context.windowSize);
    writer.number(context.lifetime);
    writer.number(messages.length);
    writeRequests(writer, messages.map(ownerRequestOf));
    writeBallots(writer, messages.map(parentOf));
    const { buffer, byteOffset, byteLength } = writer.finish();
    return new Uint8Array(buffer, byteOffset, byteLength);
  },
  unpack(bytes) {
    return readFrame(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength), readOwnerWrites);
  },
};

function readOwnerWrites(reader: FrameReader): OwnerWrites {
  const context = {
    now: reader.uint(Number.MAX_SAFE_INTEGER),
    windowSize: reader.uint(WINDOW_ENTRIES_MAX),
    lifetime: reader.uint(Number.MAX_SAFE_INTEGER),
  };
  const count = reader.uint(FRAME_OPERATIONS_MAX);
  const requests = readMutations(reader, count);
  const parents = readBallots(reader, count, false);
  return { context, messages: requests.map((request, i) => ownerWriteOf(request, parents[i]!)) };
}

function ownerRequestOf(message: OwnerWriteMessage): MutateRequest {
  const { key, operation, dropped } = message;
  if (dropped === undefined) return toMutateRequest(message);
  const { retention } = operation;
  const added = retention === undefined ? '' : retention.recorder + retention.idempotencyKey;
  const change = added === '' && dropped.length === 0 ? null : `${dropped.join()};${added}`;
  return { kind: 'mutate', key, level: null, operation, idempotencyKey: change, timeoutMs: RETAINS_OUTCOMES_MARKER };
}

function ownerWriteOf(
  { key, operation, idempotencyKey: change, timeoutMs }: MutateRequest,
  parent: Ballot,
): OwnerWriteMessage {
  if (timeoutMs !== RETAINS_OUTCOMES_MARKER) return { kind: 'ownerWrite', key, parent, operation };
  if (change === null) return { kind: 'ownerWrite', key, parent, operation, dropped: NOTHING_DROPPED };
  const match = RETENTION_CHANGE.exec(change);
  if (match === null) throw new CodecError('a replicated write has a malformed change to its retained outcomes');
  const [, indexes, recorder, idempotencyKey] = match;
  const dropped = indexes?.split(',').map(Number) ?? NOTHING_DROPPED;
  if (recorder === undefined) return { kind: 'ownerWrite', key, parent, operation, dropped };
  const { id, form, mutation, fingerprint } = operation;
  const retention = { idempotencyKey: idempotencyKey!, recorder };
  return { kind: 'ownerWrite', key, parent, operation: { id, form, mutation, fingerprint, retention }, dropped };
}

/** Reads write requests. Throws for any other kind of request, or an invalid key or value. */
export function readMutations(reader: FrameReader, count: number): MutateRequest[] {
  return readRequests(reader, count).map((request) => {
    if (request.kind !== 'mutate')
      throw new CodecError(`unexpected ${request.kind} request in a batch of replicated writes`);
    const problem = requestProblem(request);
    if (problem !== undefined) throw new CodecError(problem);
    return request;
  });
}

export function toMutateRequest({ key, operation }: Pick<OwnerWriteMessage, 'key' | 'operation'>): MutateRequest {
  return { kind: 'mutate', key, level: null, operation, idempotencyKey: null, timeoutMs: 0 };
}

function parentOf({ parent }: OwnerWriteMessage): OwnerWriteMessage['parent'] {
  return parent;
}
