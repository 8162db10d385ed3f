import test from 'ava';
import { OpWindow } from '../../../src/core/register/op-window.js';
import { sameBytes, sameState, State, type StateFields } from '../../../src/core/register/state.js';
import { bytes } from './operations.js';

const entry = {
  opTime: 40,
  opIncarnation: 'a'.repeat(16),
  fingerprint: 1,
  applied: true,
  existed: false,
  afterLww: false,
  version: { time: 9, incarnation: 'b'.repeat(16), sub: 0, index: 0 },
};
const window = OpWindow.EMPTY.append(entry, 4, 0).window;
const fields: StateFields = {
  version: entry.version,
  value: bytes('v'),
  encoding: 'bytes',
  expiresAt: 100,
  owner: { node: 'n1', incarnation: '1'.repeat(16) },
  blind: false,
  lww: false,
  window,
  windowFloor: 30,
};

test('key states with equal fields compare as equal', (t) => {
  const copy = OpWindow.fromBytes(window.bytes.slice())!;
  t.true(sameState(new State(fields), new State({ ...fields, value: bytes('v'), window: copy })));
});

const differences: readonly Partial<StateFields>[] = [
  { version: { ...entry.version, index: 1 } },
  { value: bytes('w') },
  { value: bytes('vv') },
  { value: null },
  { encoding: 'msgpack' },
  { expiresAt: 101 },
  { owner: null },
  { owner: { node: 'n2', incarnation: '1'.repeat(16) } },
  { owner: { node: 'n1', incarnation: '2'.repeat(16) } },
  { blind: true },
  { lww: true },
  { window: OpWindow.EMPTY },
  { windowFloor: 31 },
];
for (const difference of differences) {
  test(`states that differ in ${Object.keys(difference)[0]} (${JSON.stringify(difference).slice(0, 50)}) are not equal`, (t) => {
    t.false(sameState(new State(fields), new State({ ...fields, ...difference })));
    t.false(sameState(new State({ ...fields, ...difference }), new State(fields)));
  });
}

test('an empty value is not a tombstone', (t) => {
  t.false(sameBytes(new Uint8Array(0), null));
  t.false(sameBytes(null, new Uint8Array(0)));
  t.true(sameBytes(null, null));
});

test('opTimeMax bounds the timestamps of both recorded and evicted operations', (t) => {
  t.is(new State(fields).opTimeMax, 40);
  t.is(new State({ ...fields, windowFloor: 50 }).opTimeMax, 50);
  t.is(State.absent(7).opTimeMax, 7);
});

test('only a value with an expiry time expires', (t) => {
  t.false(new State(fields).isExpired(99));
  t.true(new State(fields).isExpired(100));
  t.false(new State({ ...fields, expiresAt: 0 }).isExpired(1_000));
  t.false(new State({ ...fields, value: null }).isExpired(1_000));
});

test('the state of an absent key has no value, no owner and the given deduplication cutoff time', (t) => {
  t.like(State.absent(7), { value: null, owner: null, blind: false, lww: false, windowFloor: 7, expiresAt: 0 });
});
