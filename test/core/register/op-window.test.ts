import test from 'ava';
import { OpWindow } from '../../../src/core/register/op-window.js';
import type { WindowEntry } from '../../../src/core/register/outcome-entry.js';
import { sameVersion } from '../../../src/core/register/version.js';
import { anyIncarnation, anyVersion } from '../arbitraries.js';
import { fc } from '../../property-testing.js';

const anyEntry = (times: fc.Arbitrary<number>): fc.Arbitrary<WindowEntry> =>
  fc.record({
    opTime: times,
    opIncarnation: fc.oneof(anyIncarnation, fc.constantFrom('0'.repeat(16), 'f'.repeat(16))),
    fingerprint: fc.integer({ min: 0, max: 0xffffffff }),
    applied: fc.boolean(),
    existed: fc.boolean(),
    afterLww: fc.boolean(),
    version: anyVersion,
  });

const few = anyEntry(fc.integer({ min: 1, max: 30 }));
const idOf = (entry: WindowEntry) => ({ time: entry.opTime, incarnation: entry.opIncarnation, node: 'client', sub: 0 });
const sameId = (a: WindowEntry, b: WindowEntry): boolean =>
  a.opTime === b.opTime && a.opIncarnation === b.opIncarnation;

function windowOf(entries: readonly WindowEntry[]): OpWindow {
  return entries.reduce((window, entry) => window.append(entry, 100, -1).window, OpWindow.EMPTY);
}

interface Model {
  readonly kept: readonly WindowEntry[];
  readonly forgotten: number;
}

/** The reference model: evict expired entries, then the oldest, until the new entry fits. */
function modelAppend(kept: readonly WindowEntry[], entry: WindowEntry, limit: number, expired: number): Model {
  const gone = kept.filter(({ opTime }) => opTime <= expired);
  const left = kept.filter(({ opTime }) => opTime > expired);
  while (left.length >= limit) {
    const oldest = left.reduce((a, b) => (b.opTime < a.opTime ? b : a));
    gone.push(...left.splice(left.indexOf(oldest), 1));
  }
  return { kept: [...left, entry], forgotten: Math.max(0, ...gone.map(({ opTime }) => opTime)) };
}

test('appending to a deduplication window matches a simple list model', async (t) => {
  const steps = fc.array(fc.record({ entry: few, expired: fc.integer({ min: -5, max: 20 }) }), { maxLength: 40 });
  await fc.assert(
    fc.property(steps, fc.integer({ min: 1, max: 6 }), (appended, limit) => {
      let window = OpWindow.EMPTY;
      let kept: readonly WindowEntry[] = [];
      for (const { entry, expired } of appended) {
        const model = modelAppend(kept, entry, limit, expired);
        const result = window.append(entry, limit, expired);
        ({ window } = result);
        ({ kept } = model);
        t.is(result.forgotten, model.forgotten);
        t.deepEqual(window.entries(), [...kept]);
        t.is(window.latest, Math.max(...kept.map(({ opTime }) => opTime)));
        t.true(window.size <= limit);
      }
    }),
  );
});

test('a deduplication lookup matches on both timestamp and process id', async (t) => {
  await fc.assert(
    fc.property(fc.array(few, { maxLength: 12 }), few, (entries, stranger) => {
      let window = OpWindow.EMPTY;
      for (const entry of entries) ({ window } = window.append(entry, 100, 0));
      for (const entry of entries)
        t.deepEqual(
          window.find(idOf(entry)),
          entries.findLast((other) => sameId(entry, other)),
        );
      t.deepEqual(
        window.find(idOf(stranger)),
        entries.findLast((other) => sameId(stranger, other)),
      );
    }),
  );
});

test('appending to a deduplication window reports an upper bound on the evicted timestamps', async (t) => {
  await fc.assert(
    fc.property(fc.array(few, { minLength: 1, maxLength: 30 }), fc.integer({ min: 1, max: 5 }), (entries, limit) => {
      let window = OpWindow.EMPTY;
      let floor = 0;
      for (const entry of entries) {
        const result = window.append(entry, limit, 0);
        ({ window } = result);
        floor = Math.max(floor, result.forgotten);
      }
      for (const entry of entries) t.true(window.find(idOf(entry)) !== undefined || entry.opTime <= floor);
    }),
  );
});

test('appending to a deduplication window does not modify the original', async (t) => {
  await fc.assert(
    fc.property(few, few, (first, second) => {
      const { window } = OpWindow.EMPTY.append(first, 1, 0);
      window.append(second, 1, 0);
      t.deepEqual(window.entries(), [first]);
      t.is(OpWindow.EMPTY.size, 0);
    }),
  );
});

test('a deduplication window round-trips with times and versions of any size', async (t) => {
  const large = anyEntry(fc.integer({ min: 1, max: Number.MAX_SAFE_INTEGER }));
  await fc.assert(
    fc.property(fc.array(large, { maxLength: 8 }), (entries) => {
      let window = OpWindow.EMPTY;
      for (const entry of entries) ({ window } = window.append(entry, 100, 0));
      // Bytes from a frame can start at any offset of their buffer.
      const frame = new Uint8Array(window.bytes.length + 3);
      frame.set(window.bytes, 3);
      t.deepEqual(OpWindow.fromBytes(frame.subarray(3))?.entries(), entries);
    }),
  );
});

test('decoding a deduplication window rejects truncated bytes and out-of-range indexes', async (t) => {
  const { bytes } = OpWindow.EMPTY.append((await fc.sample(few, { numRuns: 1 }))[0]!, 1, 0).window;
  t.is(OpWindow.fromBytes(bytes.subarray(1)), undefined);
  t.is(OpWindow.fromBytes(bytes.subarray(0, -1)), undefined);
  t.is(OpWindow.fromBytes(new Uint8Array(1)), undefined);
  t.is(OpWindow.fromBytes(new Uint8Array(2)), undefined);
  t.is(OpWindow.fromBytes(new Uint8Array(0))?.size, 0);
});

test('any bytes that validate as a deduplication window can be read and appended to', async (t) => {
  const windows = fc.array(few, { minLength: 1, maxLength: 5 }).map(windowOf);
  const damage = fc.array(fc.tuple(fc.nat(), fc.nat({ max: 255 })), { maxLength: 3 });
  await fc.assert(
    fc.property(windows, damage, few, (window, damages, entry) => {
      const bytes = window.bytes.slice();
      for (const [at, byte] of damages) bytes[at % bytes.length] = byte;
      const damaged = OpWindow.fromBytes(bytes);
      if (damaged === undefined) return;
      const entries = damaged.entries();
      for (const { opTime, version } of entries)
        t.true(Number.isSafeInteger(opTime) && Number.isSafeInteger(version.time));
      for (const { version } of entries) t.true(damaged.names(version));
      t.deepEqual(damaged.append(entry, 100, -1).window.entries(), [...entries, entry]);
    }),
    { numRuns: 2_000 },
  );
});

test('a deduplication window contains exactly the versions of its entries', async (t) => {
  await fc.assert(
    fc.property(fc.array(few, { maxLength: 8 }), anyVersion, (entries, stranger) => {
      const window = windowOf(entries);
      for (const { version } of entries) t.true(window.names(version));
      t.is(
        window.names(stranger),
        entries.some(({ version }) => sameVersion(version, stranger)),
      );
    }),
  );
});

test('deduplication entries from one client and coordinator take 21 bytes each, and eviction frees their space', (t) => {
  const [client, owner] = ['c'.repeat(16), '0'.repeat(16)];
  const by = (opTime: number, opIncarnation: string): WindowEntry => ({
    opTime,
    opIncarnation,
    fingerprint: 7,
    applied: true,
    existed: true,
    afterLww: false,
    version: { time: opIncarnation === client ? 5 : opTime, incarnation: owner, sub: opTime, index: 0 },
  });
  const mixed = windowOf([by(1, 'a'.repeat(16)), by(2, 'b'.repeat(16)), by(3, client)]);
  let window = mixed;
  for (let time = 4; time < 14; time += 1) ({ window } = window.append(by(time, client), 10, 0));
  t.is(window.size, 10);
  t.is(window.bytes.length, 2 + 8 + 16 + 10 * 21);
});

test('an empty deduplication window has no latest operation', (t) => {
  t.is(OpWindow.EMPTY.latest, 0);
});
