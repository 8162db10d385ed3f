import test from 'ava';
import { CodecError } from '../../../src/adapters/wire/codec-error.js';
import { metadataCodec } from '../../../src/adapters/disk/metadata-codec.js';
import { versionOf, NO_VERSION } from '../../../src/core/register/version.js';
import type { ConflictSide } from '../../../src/core/repair/conflict-ledger.js';
import { ballotAt, stateOf } from '../../conformance/records.js';

const side = (time: number, value: Uint8Array | null): ConflictSide => ({
  version: time === 0 ? NO_VERSION : versionOf(ballotAt(time), 3),
  ballot: ballotAt(time + 1),
  encoding: 'msgpack',
  value,
  valueBytes: value?.length ?? 0,
});

test('a hint round-trips through the codec', (t) => {
  const hint = { target: 'n3', key: 'k', ballot: ballotAt(2, 4), state: stateOf(), storedAtMs: 1_760_000_000_000 };
  const read = metadataCodec.unpackHint(metadataCodec.packHint(hint));
  t.like(read, { ...hint, state: { value: hint.state.value, windowFloor: hint.state.windowFloor } });
});

test('a conflict entry round-trips through the codec', (t) => {
  const conflict = {
    key: 'k',
    discarded: side(1, new Uint8Array([1, 2])),
    winner: side(0, null),
    certain: true,
    heldBy: ['n1', 'n2'],
    seenAt: 1_760_000_000_000_000,
  };
  const read = metadataCodec.unpackConflict(metadataCodec.packConflict(conflict));
  t.like(read, { ...conflict, discarded: { ...conflict.discarded, value: read.discarded.value } });
  t.deepEqual(Buffer.from(read.discarded.value!), Buffer.from([1, 2]));
});

test('decoding a truncated entry or the wrong kind throws a CodecError', (t) => {
  const hint = metadataCodec.packHint({ target: 'n3', key: 'k', ballot: ballotAt(2), state: stateOf(), storedAtMs: 5 });
  t.throws(() => metadataCodec.unpackConflict(hint), { instanceOf: CodecError });
  for (let length = 0; length < hint.length; length += 1)
    t.throws(() => metadataCodec.unpackHint(hint.subarray(0, length)), { instanceOf: CodecError });
});
