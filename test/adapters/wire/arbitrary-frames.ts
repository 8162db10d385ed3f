/** Generators of random frames of every kind, as input for the encoders. */
import { fitsColumns } from '../../../src/adapters/wire/columns/consensus-columns.js';
import { replicationCodec } from '../../../src/adapters/wire/replication-codec.js';
import { encodeState } from '../../../src/adapters/wire/state-codec.js';
import { NO_BALLOT, type Ballot } from '../../../src/core/register/ballot.js';
import { ERROR_CODES, type ErrorDetails } from '../../../src/core/errors.js';
import { LEVELS } from '../../../src/core/level.js';
import { ACCEPTED, SAME, type PeerReply } from '../../../src/core/register/peer-message.js';
import { KEEP_EXPIRY } from '../../../src/core/register/operation.js';
import { POLICIES } from '../../../src/core/policy.js';
import { GUARANTEES, OPERATION_KINDS, type ReceiptShape } from '../../../src/core/receipt.js';
import { SCAN_RESULTS, type PageReply, type Reply, type Request } from '../../../src/core/requests/request.js';
import { NO_VERSION, versionOf, type Version } from '../../../src/core/register/version.js';
import type { Heartbeat, ReplyFrame, RequestFrame } from '../../../src/ports/peers.js';
import type { PipeReply, PipeRequest } from '../../../src/ports/pipe.js';
import { ballots, states } from '../arbitrary-records.js';
import { fc } from '../../property-testing.js';

const uint32 = fc.integer({ min: 0, max: 0xffff_ffff });
const count = fc.integer({ min: 0, max: 255 });
const keys = fc.oneof(
  fc.stringMatching(/^[ -~]{1,40}$/),
  fc.string({ unit: 'binary', minLength: 1, maxLength: 20 }).filter((key) => key.isWellFormed()),
);
const values = fc.uint8Array({ maxLength: 300 });
const encodings = fc.constantFrom('bytes' as const, 'msgpack' as const);
const levels = fc.option(fc.constantFrom(...LEVELS));
const timeoutMs = fc.oneof(fc.constant(1_000), uint32);
const names = ballots.map((ballot) => ballot.node);
const versions: fc.Arbitrary<Version> = fc
  .tuple(ballots, fc.integer({ min: 0, max: 0xffff }))
  .map(([{ time, incarnation, sub }, index]) => ({ time, incarnation, sub, index }));
const ballotsOrNone: fc.Arbitrary<Ballot> = fc.oneof(ballots, fc.constant(NO_BALLOT));
const expectations = fc.oneof(fc.constant(null), fc.constant('absent' as const), versions);
const mutations = fc.oneof(
  fc.record({
    kind: fc.constant('put' as const),
    value: values,
    encoding: encodings,
    ttlMs: fc.oneof(fc.constantFrom(0, KEEP_EXPIRY), fc.integer({ min: 1, max: 8_000_000_000_000 })),
    expect: expectations,
  }),
  fc.record({ kind: fc.constant('delete' as const), expect: expectations }),
);
const operations = fc.record({
  id: ballots.map((ballot) => ({ ...ballot, sub: 0 })),
  form: fc.constantFrom('consensus' as const, 'blind' as const, 'lww' as const),
  mutation: mutations,
  fingerprint: uint32,
});

const plainRequests: fc.Arbitrary<Request> = fc.oneof(
  fc.record({
    kind: fc.constant('get' as const),
    key: keys,
    level: levels,
    allowStale: fc.boolean(),
    known: fc.option(versions, { nil: undefined }),
    after: fc.option(fc.record({ accepted: ballots, version: versions }), { nil: undefined }),
    timeoutMs,
  }),
  fc.record({
    kind: fc.constant('mutate' as const),
    key: keys,
    level: levels,
    operation: operations,
    idempotencyKey: fc.option(keys),
    above: fc.option(ballots, { nil: undefined }),
    timeoutMs,
  }),
  fc.record({
    kind: fc.constant('list' as const),
    from: fc.oneof(fc.constant(''), keys),
    to: fc.oneof(fc.constant(''), keys),
    reverse: fc.boolean(),
    limit: uint32,
    timeoutMs,
  }),
);

const scanRequests: fc.Arbitrary<Request> = fc.record({
  kind: fc.constant('scan' as const),
  from: fc.oneof(fc.constant(''), keys),
  to: fc.oneof(fc.constant(''), keys),
  reverse: fc.boolean(),
  level: levels,
  limit: uint32,
  returns: fc.constantFrom(...SCAN_RESULTS),
  graceMs: fc.option(fc.integer({ min: 1, max: 0xffff_ffff }), { nil: undefined }),
  timeoutMs,
});

export const requests = fc.oneof({ arbitrary: plainRequests, weight: 3 }, { arbitrary: scanRequests, weight: 1 });

const receipts: fc.Arbitrary<ReceiptShape> = fc.record({
  operation: fc.constantFrom(...OPERATION_KINDS),
  level: fc.constantFrom(...LEVELS),
  policy: fc.constantFrom(...POLICIES),
  guarantee: fc.constantFrom(...GUARANTEES),
  acks: count,
  required: count,
  replicas: fc.array(names, { maxLength: 3 }),
  missing: fc.array(names, { maxLength: 3 }),
  hinted: count,
  degraded: fc.boolean(),
  durableCopies: count,
  rounds: count,
  coordinator: names,
  replayed: fc.boolean(),
  superseded: fc.boolean(),
  afterLatencyWrite: fc.boolean(),
});
const errors: fc.Arbitrary<ErrorDetails> = fc.record({
  code: fc.constantFrom(...ERROR_CODES),
  message: fc.string({ unit: 'grapheme', maxLength: 60 }),
  definite: fc.boolean(),
  required: fc.option(count, { nil: undefined }),
  received: fc.option(count, { nil: undefined }),
  missing: fc.option(fc.array(names, { maxLength: 3 }), { nil: undefined }),
  retryable: fc.boolean(),
  retryAfterMs: fc.option(uint32, { nil: undefined }),
  floor: fc.option(
    ballots.map((ballot) => ballot.time),
    { nil: undefined },
  ),
});

/** Covers a version derived from the accepted ballot (the usual case), an unrelated version, and no version. */
const seenStates: fc.Arbitrary<{ version: Version; accepted: Ballot }> = fc.oneof(
  ballots.map((accepted) => ({ accepted, version: versionOf(accepted, 0) })),
  fc.record({ accepted: ballotsOrNone, version: versions }),
  fc.record({ accepted: ballotsOrNone, version: fc.constant(NO_VERSION) }),
);

const pageItems = fc
  .record({
    kind: fc.constant('value' as const),
    value: fc.uint8Array({ maxLength: 20 }),
    encoding: encodings,
    seenState: seenStates,
    expiresAt: fc.option(fc.integer({ min: 1, max: Number.MAX_SAFE_INTEGER }), { nil: undefined }),
    receipt: receipts,
    serverMicros: uint32,
  })
  .map(({ seenState, ...item }) => ({ ...item, ...seenState }));

const pages: fc.Arbitrary<PageReply> = fc
  .tuple(
    fc.array(fc.tuple(keys, pageItems), { maxLength: 3 }),
    fc.boolean(),
    fc.option(keys),
    fc.array(names, { maxLength: 3 }),
  )
  .map(([entries, hasValues, through, missing]) => ({
    kind: 'page',
    keys: entries.map(([key]) => key),
    items: hasValues ? entries.map(([, item]) => item) : [],
    through,
    missing,
  }));

export const replies: fc.Arbitrary<Reply> = fc.oneof(
  pages,
  fc
    .record({
      kind: fc.constant('value' as const),
      value: fc.option(values),
      encoding: encodings,
      seenState: seenStates,
      unchanged: fc.option(fc.constantFrom('found' as const, 'absent' as const), { nil: undefined }),
      behind: fc.constantFrom(undefined, true as const),
      expiresAt: fc.option(fc.integer({ min: 1, max: Number.MAX_SAFE_INTEGER }), { nil: undefined }),
      receipt: receipts,
      serverMicros: uint32,
    })
    .map(({ seenState, ...reply }) => {
      const value = reply.unchanged === undefined ? reply.value : null;
      const expiresAt = value === null && reply.unchanged !== 'found' ? undefined : reply.expiresAt;
      return {
        ...reply,
        ...seenState,
        value,
        expiresAt,
        encoding: value === null ? ('bytes' as const) : reply.encoding,
      };
    }),
  fc
    .record({
      kind: fc.constant('mutated' as const),
      seenState: seenStates,
      existed: fc.option(fc.boolean()),
      receipt: receipts,
      serverMicros: uint32,
    })
    .map(({ seenState, ...reply }) => ({ ...reply, ...seenState })),
  fc.record({
    kind: fc.constant('keys' as const),
    keys: fc.array(keys, { maxLength: 5 }),
    deleted: fc.array(fc.record({ key: keys, accepted: ballots }), { maxLength: 5 }),
    through: fc.option(keys),
  }),
  fc.record({ kind: fc.constant('error' as const), error: errors }),
  fc.record({ kind: fc.constant('error' as const), error: errors, version: versions }),
  fc.record({
    kind: fc.constant('error' as const),
    error: errors,
    version: versions,
    existed: fc.boolean(),
    receipt: receipts,
    accepted: ballotsOrNone,
    serverMicros: uint32,
  }),
);

const ids = fc.oneof(
  fc.constant(undefined),
  fc.array(fc.nat({ max: Number.MAX_SAFE_INTEGER }), { minLength: 40, maxLength: 40 }),
);

/** Assigns IDs to items, either consecutively (like the SDK) or randomly. */
function numbered<T, R>(items: fc.Arbitrary<T>, join: (id: number, item: T) => R): fc.Arbitrary<R[]> {
  return fc
    .tuple(fc.array(items, { maxLength: 40 }), ids, uint32)
    .map(([list, given, first]) => list.map((item, i) => join(given?.[i] ?? first + i, item)));
}

export const requestBatches: fc.Arbitrary<PipeRequest[]> = numbered(requests, (id, request) => ({ id, request }));
export const replyBatches: fc.Arbitrary<PipeReply[]> = numbered(replies, (id, reply) => ({ id, reply }));
export const echoBatches = numbered(fc.tuple(keys, values), (id, [key, value]) => ({ id, key, value }));

const head = {
  id: fc.nat({ max: Number.MAX_SAFE_INTEGER }),
  bulk: fc.boolean(),
  epochs: fc.record({ policy: uint32, config: uint32 }),
};
const skewEvidence = fc.option(fc.record({ above: ballots, clock: uint32 }), { nil: undefined, freq: 3 });
const prepare = fc.record({ kind: fc.constant('prepare' as const), key: keys, ballot: ballots, skewEvidence });
const accept = fc.record({
  kind: fc.constant('accept' as const),
  key: keys,
  ballot: ballots,
  state: states,
  skewEvidence,
  base: fc.option(ballotsOrNone, { nil: undefined, freq: 3 }),
});
const claim = accept.map((message) => ({ ...message, skewEvidence: undefined })).filter(fitsColumns);
const read = fc.record({ kind: fc.constant('read' as const), key: keys, known: ballotsOrNone });
const write = fc.record({ kind: fc.constant('write' as const), key: keys, operation: operations, base: ballotsOrNone });

const ownerWrite = fc.record({
  kind: fc.constant('ownerWrite' as const),
  key: keys,
  parent: ballots,
  operation: operations,
});
const context = fc.record({
  now: fc.nat({ max: Number.MAX_SAFE_INTEGER }),
  windowSize: fc.integer({ min: 1, max: 127 }),
  lifetime: fc.nat({ max: Number.MAX_SAFE_INTEGER }),
});
const ownerWrites = fc
  .record({ context, messages: fc.array(ownerWrite, { maxLength: 20 }) })
  .map((some) => ({ ...some, packed: replicationCodec.pack(some) }));

export const requestFrames: fc.Arbitrary<RequestFrame | Heartbeat> = fc.oneof(
  fc
    .tuple(fc.record({ kind: fc.constant('ownerWrite' as const), ...head }), ownerWrites)
    .map(([one, some]) => ({ ...one, ...some })),
  fc.record({ kind: fc.constant('compare' as const), ...head, messages: fc.array(read, { maxLength: 20 }) }),
  fc.record({ kind: fc.constant('write' as const), ...head, messages: fc.array(write, { maxLength: 20 }) }),
  fc.record({ kind: fc.constant('prepare' as const), ...head, messages: fc.array(prepare, { maxLength: 20 }) }),
  fc.record({ kind: fc.constant('accept' as const), ...head, messages: fc.array(accept, { maxLength: 20 }) }),
  fc.record({ kind: fc.constant('claim' as const), ...head, messages: fc.array(claim, { maxLength: 20 }) }),
  fc.record({ kind: fc.constant('read' as const), ...head, messages: fc.array(read, { maxLength: 20 }) }),
  fc.record({ kind: fc.constant('forward' as const), ...head, messages: fc.array(requests, { maxLength: 20 }) }),
  fc.record({ kind: fc.constant('heartbeat' as const), sentMs: fc.double({ min: 0, max: 1e9, noNaN: true }) }),
);

const held = fc.oneof(
  fc.record({ accepted: ballots, state: states }),
  fc.constant({ accepted: NO_BALLOT, state: null }),
);
const peerReplies: fc.Arbitrary<PeerReply> = fc.oneof(
  fc.tuple(held, ballots, ballotsOrNone).map(([record, { time, incarnation }, floor]) => ({
    kind: 'promised' as const,
    ...record,
    maxOpTime: time,
    incarnation,
    floor,
  })),
  fc.constant(ACCEPTED),
  fc.constant(SAME),
  held.map((record) => ({ kind: 'found' as const, ...record })),
  fc.tuple(ballotsOrNone, ballotsOrNone).map(([promised, accepted]) => ({ kind: 'nack' as const, promised, accepted })),
  ballots.map(({ time }) => ({ kind: 'skew' as const, clock: time })),
  fc.string({ unit: 'grapheme', maxLength: 30 }).map((reason) => ({ kind: 'alarm' as const, reason })),
  fc
    .constantFrom('OVERLOADED' as const, 'STALE_EPOCH' as const, 'UNAVAILABLE' as const)
    .map((code) => ({ kind: 'refused' as const, code })),
);

const to = fc.nat({ max: Number.MAX_SAFE_INTEGER });
const indexes = fc.uniqueArray(fc.integer({ min: 0, max: 4_095 }), { maxLength: 20 });

/** Generates random replies, each with the index of the request that it answers. */
function indexed<T>(items: fc.Arbitrary<T>): fc.Arbitrary<{ indexes: number[]; replies: T[] }> {
  return fc.tuple(indexes, fc.array(items, { minLength: 20, maxLength: 20 })).map(([list, of]) => ({
    indexes: list,
    replies: of.slice(0, list.length),
  }));
}

export const replyFrames: fc.Arbitrary<ReplyFrame> = fc.oneof(
  fc.record({ kind: fc.constant('agreed' as const), to, bulk: fc.boolean(), exceptions: indexes }),
  fc.record({
    kind: fc.constant('uniform' as const),
    to,
    bulk: fc.boolean(),
    indexes: fc.option(indexes),
    reply: fc.constantFrom('accepted' as const, 'same' as const),
  }),
  fc
    .tuple(to, fc.boolean(), indexed(peerReplies))
    .map(([frame, bulk, rest]) => ({ kind: 'replies' as const, to: frame, bulk, ...rest })),
  fc
    .tuple(to, fc.boolean(), indexed(replies))
    .map(([frame, bulk, rest]) => ({ kind: 'forwarded' as const, to: frame, bulk, ...rest })),
  fc.record({
    kind: fc.constant('heartbeat' as const),
    sentMs: fc.double({ min: 0, max: 1e9, noNaN: true }),
    clock: to,
    users: to,
  }),
);

/** Converts a frame to plain data for comparison, with states and byte arrays as hex. */
export function comparable(frame: object): unknown {
  return JSON.parse(
    JSON.stringify(frame, (name, field: unknown) => {
      if (name === 'state' && field !== null) return hex(encodeState(field as Parameters<typeof encodeState>[0]));
      return field instanceof Uint8Array ? hex(field) : field;
    }),
  );
}

function hex(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('hex');
}
