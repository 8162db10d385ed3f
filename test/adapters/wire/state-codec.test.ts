import test from 'ava';
import { CodecError } from '../../../src/adapters/wire/codec-error.js';
import { decodeState, encodeState } from '../../../src/adapters/wire/state-codec.js';
import { State, sameState } from '../../../src/core/register/state.js';
import { stateOf, windowOf } from '../../conformance/records.js';
import { mutationOf, mutations, states } from '../arbitrary-records.js';
import { fc } from '../../property-testing.js';

test("a key's state round-trips through the codec", async (t) => {
  await fc.assert(
    fc.property(states, (state) => {
      const decoded = decodeState(encodeState(state));
      t.true(sameState(decoded, state));
      t.is(decoded.version.index, state.version.index);
    }),
  );
});

test("encoding a key's state does not change its value or its list of recent operations", async (t) => {
  const about = (state: State): unknown => {
    const { value, window, hasValue, valueLength } = state;
    return { value: value && Buffer.from(value), window: window.entries(), hasValue, valueLength };
  };
  await fc.assert(
    fc.property(states, (state) => {
      const copy = new State(state);
      const before = about(copy);
      t.like(before, { hasValue: copy.value !== null, valueLength: copy.value?.length ?? 0 });
      const bytes = encodeState(copy);
      t.deepEqual(about(copy), before);
      t.deepEqual(about(decodeState(bytes)), before);
    }),
  );
});

test('equal states encode to identical bytes', async (t) => {
  await fc.assert(
    fc.property(states, (state) => {
      const copy = new State(state);
      t.deepEqual(encodeState(copy), encodeState(state));
      t.deepEqual(encodeState(new State(decodeState(encodeState(state)))), encodeState(state));
    }),
  );
});

test("a state's encoding is cached, and a decoded state needs no re-encoding", (t) => {
  const state = stateOf();
  const bytes = encodeState(state);
  t.is(encodeState(state), bytes);
  const decoded = decodeState(bytes);
  const { packed } = decoded;
  t.not(packed, null);
  t.true(encodeState(decoded) === packed);
  t.deepEqual(encodeState(decoded), bytes);
});

test('a decoded state does not reference its input buffer', (t) => {
  for (const value of [new Uint8Array([1, 2, 3]), new Uint8Array(1_000_000)]) {
    const frame = Buffer.concat([Buffer.alloc(100), encodeState(stateOf({ value }))]);
    const decoded = decodeState(frame.subarray(100));
    frame.fill(0xee);
    t.true(sameState(decoded, stateOf({ value })));
    for (const bytes of [decoded.value!, decoded.window.bytes, decoded.packed!]) t.not(bytes.buffer, frame.buffer);
    t.true(decoded.packed!.buffer.byteLength <= Math.max(24 * 1024, decoded.packed!.length));
  }
});

test('consecutively decoded states do not overwrite each other in memory', (t) => {
  const decoded = Array.from({ length: 200 }, (_, i) =>
    decodeState(encodeState(stateOf({ value: new Uint8Array(i * 7).fill(i) }))),
  );
  decoded.forEach((state, i) => {
    t.deepEqual(state.value, new Uint8Array(i * 7).fill(i));
  });
});

test('an encoded state truncated at any byte is rejected', (t) => {
  const bytes = encodeState(stateOf({ expiresAt: 9, window: windowOf(2) }));
  for (let length = 0; length < bytes.length; length += 1) {
    t.throws(() => decodeState(bytes.subarray(0, length)), { instanceOf: CodecError });
  }
  t.throws(() => decodeState(Buffer.concat([bytes, Buffer.alloc(1)])), { instanceOf: CodecError });
});

test('corrupted bytes are rejected or decode to a state with valid times', async (t) => {
  await fc.assert(
    fc.property(states, mutations, (state, mutation) => {
      const bytes = mutationOf(encodeState(state), mutation);
      try {
        const decoded = decodeState(bytes);
        t.true(Number.isSafeInteger(decoded.opTimeMax) && decoded.opTimeMax >= 0);
        t.true(sameState(decodeState(encodeState(new State(decoded))), decoded));
      } catch (error) {
        t.true(error instanceof CodecError, String(error));
      }
    }),
    { numRuns: 2_000 },
  );
});

test('decoding random bytes either throws or returns a valid state', async (t) => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 200 }), (bytes) => {
      const framed = Uint8Array.from([1, ...bytes]);
      try {
        t.true(decodeState(framed) instanceof State);
      } catch (error) {
        t.true(error instanceof CodecError, String(error));
      }
    }),
    { numRuns: 2_000 },
  );
});

test('a state that could not be read back is not encoded', (t) => {
  const impossible = [
    stateOf({ windowFloor: NaN }),
    stateOf({ windowFloor: 1.5 }),
    stateOf({ expiresAt: -1 }),
    stateOf({ owner: { node: '', incarnation: '00c0ffee00c0ffee' } }),
    stateOf({ owner: { node: 'x'.repeat(65), incarnation: '00c0ffee00c0ffee' } }),
    stateOf({ owner: { node: '\ud800', incarnation: '00c0ffee00c0ffee' } }),
    stateOf({ owner: { node: 'n1', incarnation: '00c0ffee' } }),
    stateOf({ owner: { node: 'n1', incarnation: '00C0FFEE00C0FFEE' } }),
  ];
  for (const state of impossible) t.throws(() => encodeState(state), { instanceOf: CodecError });
});

test('node names and process IDs decode correctly when the string caches overflow', (t) => {
  const owners = Array.from({ length: 5_000 }, (_, i) => ({
    node: `node-${i}`,
    incarnation: (0x1234_5678_0000 + i * 977).toString(16).padStart(16, '0'),
  }));
  const encoded = owners.map((owner) => encodeState(stateOf({ owner })));
  for (const pass of [1, 2]) {
    const found = encoded.map((bytes) => decodeState(bytes).owner);
    t.deepEqual(found, owners, `pass ${pass}`);
  }
});
