/** The events that a replica derives from a key's states, and their retention in the change history. */
import test from 'ava';
import type { Ballot } from '../../src/core/register/ballot.js';
import { applyOperations } from '../../src/core/register/mutation.js';
import { makeOperation, type Mutation } from '../../src/core/register/operation.js';
import { State } from '../../src/core/register/state.js';
import { formatVersion, versionOf } from '../../src/core/register/version.js';
import { ChangeHistory, entryBytes } from '../../src/core/watch/change-history.js';
import { eventsBetween, KEY_EVENT_NAMES } from '../../src/core/watch/key-events.js';
import { fc } from '../property-testing.js';

const ballotAt = (time: number): Ballot => ({ time, node: 'n1', incarnation: '00000000000000aa', sub: 0 });

test('the events of a write are those of Redis, whatever the expiry of the previous value', async (t) => {
  const step = fc.record({
    kind: fc.constantFrom('SET', 'SETNX', 'EXPIRE', 'DEL', 'sweep'),
    byte: fc.constantFrom(1, 2),
    ttlMs: fc.constantFrom(0, 15, 1_003),
  });
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 30 }), (steps) => {
      let [state, now] = [State.absent(0), 0];
      for (const { kind, byte, ttlMs } of steps) {
        now += 10_000;
        const isExpired = state.isExpired(now);
        const isLive = state.hasValue && !isExpired;
        if ((kind === 'sweep' && !isExpired) || (kind === 'EXPIRE' && !isLive)) continue;
        if (kind === 'EXPIRE' && ttlMs === 0 && state.expiresAt === 0) continue;
        const put = { kind: 'put', value: Uint8Array.of(byte), encoding: 'bytes', ttlMs, expect: null } as const;
        const written = ttlMs > 0 ? ['set', 'expire'] : ['set'];
        const cases: Record<typeof kind, [Mutation, string[]]> = {
          SET: [put, written],
          SETNX: [{ ...put, expect: 'absent' }, isLive ? [] : written],
          EXPIRE: [{ ...put, value: state.value!, expect: state.version }, [ttlMs > 0 ? 'expire' : 'persist']],
          DEL: [{ kind: 'delete', expect: null }, isLive ? ['del'] : []],
          sweep: [{ kind: 'delete', expect: state.version }, []],
        };
        const [mutation, expected] = cases[kind];
        const context = { ballot: ballotAt(now), owner: null, now, windowSize: 8, lifetime: 1e9 };
        const { state: next } = applyOperations(state, [makeOperation(ballotAt(now), 'consensus', mutation)], context);
        const names = eventsBetween(state, next).map(({ name }) => name);
        t.is(names.join(), [...(isExpired ? ['expired'] : []), ...expected].join());
        state = next;
      }
    }),
  );
});

test('the change history returns the events that it was given, whether or not a version has the ballot', async (t) => {
  const version = fc.tuple(fc.constantFrom(1, 2), fc.nat(1)).map(([time, index]) => versionOf(ballotAt(time), index));
  const event = fc.record({ name: fc.constantFrom('set', 'del'), version });
  await fc.assert(
    fc.property(fc.array(event, { maxLength: 2 }), (events) => {
      const history = new ChangeHistory(Infinity);
      history.add('a', ballotAt(1), false, events);
      const list = events.map((one) => ({ name: one.name, version: formatVersion(one.version) }));
      t.deepEqual(history.after(0, 1, () => true).changes[0]!.events, { list });
    }),
  );
});

test('the change history returns the last change of each key, and its last event of each name', async (t) => {
  const change = fc.record({ key: fc.constantFrom('a', 'b', 'c'), names: fc.subarray([...KEY_EVENT_NAMES]) });
  await fc.assert(
    fc.property(fc.array(change, { maxLength: 40 }), fc.nat(40), fc.constantFrom(4, 15), (changes, since, size) => {
      const history = new ChangeHistory(size * entryBytes('a'));
      for (const [at, { key, names }] of changes.entries()) {
        const events = names.map((name) => ({ name, version: versionOf(ballotAt(at), 0) }));
        history.add(key, ballotAt(at), false, events);
      }
      if (!history.reaches(since)) return;
      const expected = changes.flatMap(({ key, names }, at) => {
        const later = changes.slice(at + 1).filter((other) => other.key === key);
        const isLast = names.some((name) => !later.some((other) => other.names.includes(name)));
        return at >= since && (later.length === 0 || isLast) ? [at] : [];
      });
      const found = history.after(since, Infinity, () => true).changes.map(({ accepted }) => accepted.time);
      t.is(found.join(), expected.join());
    }),
  );
});
