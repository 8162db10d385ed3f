/**
 * Encodes a batch of writes for replication and the write-ahead log: the shared timestamp and settings, the operations,
 * and for each one the ballot of the state that it applies to.
 */
import { FRAME_OPERATIONS_MAX } from '../../core/defaults.js';
import { WINDOW_ENTRIES_MAX } from '../../core/register/op-window.js';
import type { OwnerWriteMessage } from '../../core/register/owner-path.js';
import { requestProblem, type MutateRequest } from '../../core/request.js';
import type { OwnerWriteCodec, OwnerWrites } from '../../ports/codecs.js';
import { readBallots, writeBallots } from './columns/ballot-column.js';
import { readRequests, writeRequests } from './columns/request-columns.js';
import { CodecError } from './codec-error.js';
import { readFrame, type FrameReader } from './frame-reader.js';
import { FrameWriter } from './frame-writer.js';

const writer = new FrameWriter();

export const replicationCodec: OwnerWriteCodec = {
  pack({ context, messages }) {
    writer.begin();
    writer.number(context.now);
    writer.number(context.windowSize);
    writer.number(context.lifetime);
    writer.number(messages.length);
    writeRequests(writer, messages.map(requestOf));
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
  const messages = requests.map(({ key, operation }, i): OwnerWriteMessage => {
    return { kind: 'ownerWrite', key, parent: parents[i]!, operation };
  });
  return { context, messages };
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

export function requestOf({ key, operation }: Pick<OwnerWriteMessage, 'key' | 'operation'>): MutateRequest {
  return { kind: 'mutate', key, level: null, operation, name: null, timeoutMs: 0 };
}

function parentOf({ parent }: OwnerWriteMessage): OwnerWriteMessage['parent'] {
  return parent;
}
