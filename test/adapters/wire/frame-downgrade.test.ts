import test from 'ava';
import { encodeRequestFrame } from '../../../src/adapters/wire/link-frames.js';
import { encodeReplyFrame } from '../../../src/adapters/wire/link-replies.js';
import { encodeRequests } from '../../../src/adapters/wire/pipe-frames.js';
import type { Reply, Request } from '../../../src/core/requests/request.js';
import { WIRE_VERSION_MAX, WIRE_VERSION_MIN } from '../../../src/core/wire-version.js';
import { mutated } from '../../client/fake-cluster.js';
import { deleteOperation } from '../../core/register/operations.js';

const get = { kind: 'get', key: 'k', level: 'QUORUM', allowStale: false, timeoutMs: 5 } as const;
const operation = deleteOperation(1);
const write = { kind: 'mutate', key: 'k', level: 'QUORUM', operation, idempotencyKey: null, timeoutMs: 5 } as const;
const reservation = { client: 'a', action: 'release' } as const;

type Encoder<M> = (message: M, wireVersion: number) => Buffer;

const bySdk: Encoder<Request> = (request, wireVersion) => encodeRequests([{ id: 1, request }], wireVersion);
const byNode: Encoder<Request> = (request, wireVersion) =>
  encodeRequestFrame(
    { kind: 'forward', id: 1, bulk: false, epochs: { policy: 1, config: 1 }, messages: [request] },
    0,
    wireVersion,
  );
const toNode: Encoder<Reply> = (reply, wireVersion) =>
  encodeReplyFrame({ kind: 'forwarded', to: 1, bulk: false, indexes: [0], replies: [reply] }, 0, wireVersion);

/** Returns the wire versions in which the two messages have different bytes. */
function versionsThatDiffer<M>(encode: Encoder<M>, plain: M, extended: M): number[] {
  return versionsFrom(WIRE_VERSION_MIN).filter((version) => !encode(plain, version).equals(encode(extended, version)));
}

function versionsFrom(first: number): number[] {
  return Array.from({ length: WIRE_VERSION_MAX - first + 1 }, (_, index) => first + index);
}

for (const [field, since, plain, extended] of [
  ['the reservation of a read', 11, get, { ...get, reservation }],
  ['the reservation of a write', 11, write, { ...write, reservation }],
  ['the retry flag', 11, get, { ...get, isRetry: true }],
  ['a validation', 13, get, { ...get, validation: 'no-wait' }],
  ['the flag for first reads', 13, write, { ...write, hasFirstReads: true }],
] as const)
  test(`${field} is sent from wire version ${since} on`, (t) => {
    for (const encode of [bySdk, byNode]) t.deepEqual(versionsThatDiffer(encode, plain, extended), versionsFrom(since));
  });

test('the result of an increment is sent to a node from wire version 11 on', (t) => {
  t.deepEqual(versionsThatDiffer(toNode, mutated(write), { ...mutated(write), counter: 7 }), versionsFrom(11));
});
