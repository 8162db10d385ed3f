import test from 'ava';
import { CodecError } from '../../../src/adapters/wire/codec-error.js';
import { decodeRecord, encodeRecord, viewRecord } from '../../../src/adapters/disk/record-codec.js';
import { ballotAt, plain, promiseOnly, recordOf, stateOf } from '../../conformance/records.js';
import { mutationOf, mutations, records } from '../arbitrary-records.js';
import { fc } from '../../property-testing.js';

test('a record is decoded as it was encoded', async (t) => {
  await fc.assert(
    fc.property(records, (record) => {
      const bytes = encodeRecord(record);
      t.deepEqual(plain(decodeRecord(bytes)), plain(record));
      t.deepEqual(plain(viewRecord(bytes)), plain(record));
    }),
  );
});

test('random corruption of a record is detected', async (t) => {
  await fc.assert(
    fc.property(records, mutations, (record, mutation) => {
      const damaged = mutationOf(encodeRecord(record), mutation);
      t.throws(() => decodeRecord(damaged), { instanceOf: CodecError });
      t.throws(() => viewRecord(damaged), { instanceOf: CodecError });
    }),
    { numRuns: 2_000 },
  );
});

test('every single flipped bit of a record is noticed', (t) => {
  const bytes = encodeRecord(recordOf());
  for (let bit = 0; bit < bytes.length * 8; bit += 1) {
    const damaged = Uint8Array.from(bytes);
    damaged[bit >>> 3]! ^= 1 << (bit & 7);
    t.throws(() => decodeRecord(damaged), { instanceOf: CodecError });
  }
});

test('a decoded record does not reference its input buffer', (t) => {
  const bytes = Uint8Array.from(encodeRecord(recordOf()));
  const record = decodeRecord(bytes);
  bytes.fill(0xee);
  t.deepEqual(plain(record), plain(recordOf()));
});

test('a promised ballot equal to the accepted ballot is not stored twice', (t) => {
  const both = recordOf();
  const longer = { ...both, promised: ballotAt(50) };
  t.true(encodeRecord(both).length + 20 < encodeRecord(longer).length);
});

test('a record whose state and ballot contradict each other is not encoded', (t) => {
  const impossible = [
    { ...recordOf(), state: null },
    { ...promiseOnly, state: stateOf() },
    { ...recordOf(), maxOpTime: NaN },
    { ...recordOf(), accepted: { ...ballotAt(1), sub: 2 ** 32 } },
    { ...recordOf(), accepted: { ...ballotAt(1), node: '' } },
  ];
  for (const record of impossible) t.throws(() => encodeRecord(record), { instanceOf: CodecError });
});
