import test from 'ava';
import {
  decodeSeenStates,
  encodeSeenStates,
  hashOfKey,
  type SeenKeyState,
} from '../../../src/core/session/session-token.js';
import { NO_VERSION, versionOf } from '../../../src/core/register/version.js';
import { ballots } from '../../adapters/arbitrary-records.js';
import { ballotAt } from '../register/operations.js';
import { fc } from '../../property-testing.js';

const seenStates: fc.Arbitrary<SeenKeyState> = fc
  .tuple(ballots, ballots, fc.boolean())
  .chain(([accepted, other, absent]) =>
    fc.constantFrom(
      { accepted, version: versionOf(accepted, 0), absent },
      { accepted, version: versionOf(other, 3), absent },
      { accepted, version: NO_VERSION, absent },
    ),
  );
const tokens = fc
  .array(fc.tuple(fc.string({ minLength: 1, maxLength: 20 }).map(hashOfKey), seenStates), { maxLength: 30 })
  .map((entries) => new Map(entries));

test('a session token round-trips', async (t) => {
  await fc.assert(
    fc.property(tokens, (held) => {
      t.deepEqual(decodeSeenStates(encodeSeenStates(held)), held);
    }),
  );
});

test('a token that is truncated or has trailing bytes is rejected', (t) => {
  const held = new Map([
    [hashOfKey('a'), { accepted: ballotAt(5), version: NO_VERSION, absent: true }],
    [hashOfKey('b'), { accepted: ballotAt(6, 'n2', 7), version: versionOf(ballotAt(4), 2), absent: false }],
  ]);
  const encoded = encodeSeenStates(held);
  for (let length = 1; length < encoded.length; length += 1) {
    t.is(decodeSeenStates(encoded.subarray(0, length)), undefined, `cut at ${length}`);
  }
  t.is(decodeSeenStates(Uint8Array.from([...encoded, 0])), undefined);
});

test('decoding arbitrary bytes never throws', async (t) => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 200 }), (bytes) => {
      const held = decodeSeenStates(bytes);
      return held === undefined || held instanceof Map;
    }),
    { numRuns: 2_000 },
  );
  t.pass();
});

test('each key adds 23 bytes to a token, regardless of its length', (t) => {
  const of = (count: number): number => {
    const held = Array.from({ length: count }, (_, index): [number, SeenKeyState] => {
      const accepted = ballotAt(1_000 + index, `n${index % 3}`);
      return [hashOfKey('k'.repeat(900) + String(index)), { accepted, version: versionOf(accepted, 0), absent: false }];
    });
    return encodeSeenStates(new Map(held)).length;
  };
  t.is(of(1_003) - of(3), 23_000);
});

test('key hashes are distinct safe integers', (t) => {
  const hashes = new Set(Array.from({ length: 20_000 }, (_, index) => hashOfKey(`key-${index}`)));
  t.is(hashes.size, 20_000);
  for (const hash of hashes) if (!Number.isSafeInteger(hash)) t.fail(`${hash}`);
});
