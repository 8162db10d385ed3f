import test from 'ava';
import { NO_BALLOT, successor, type Ballot } from '../../../src/core/register/ballot.js';
import { satisfiesSession, type SeenState } from '../../../src/core/session/seen-state.js';
import { applyOperations, lwwState } from '../../../src/core/register/mutation.js';
import type { Operation } from '../../../src/core/register/operation.js';
import { State } from '../../../src/core/register/state.js';
import { NO_VERSION } from '../../../src/core/register/version.js';
import { ballotAt, putOperation } from '../register/operations.js';
import { fc } from '../../property-testing.js';

interface Held {
  readonly accepted: Ballot;
  readonly state: State;
}

const NOTHING: Held = { accepted: NO_BALLOT, state: State.absent(0) };

function after({ state }: Held, accepted: Ballot, ...operations: Operation[]): Held {
  const context = { ballot: accepted, owner: null, now: accepted.time, windowSize: 16, lifetime: 30_000_000 };
  return { accepted, state: applyOperations(state, operations, context).state };
}

const seen = ({ accepted, state }: Held): SeenState => ({ accepted, version: state.version });
const put = (time: number, value: string): Operation => putOperation(time, value);

test('a session accepts the ballot that it saw and rejects lower ones', (t) => {
  const first = after(NOTHING, ballotAt(10), put(9, 'a'));
  const second = after(first, successor(first.accepted), put(11, 'b'));
  t.true(satisfiesSession(second, seen(second)));
  t.true(satisfiesSession(second, seen(first)));
  t.false(satisfiesSession(first, seen(second)));
  t.false(satisfiesSession({ accepted: NO_BALLOT, state: null }, seen(first)));
});

test('a session accepts the same version under a higher ballot', (t) => {
  const first = after(NOTHING, ballotAt(10), put(9, 'a'));
  t.true(satisfiesSession({ ...first, accepted: ballotAt(20) }, seen(first)));
  t.false(satisfiesSession(first, { ...seen(first), accepted: ballotAt(20) }));
});

test('a session rejects an older version that was recommitted under a higher ballot', (t) => {
  const old = after(NOTHING, ballotAt(10), put(9, 'a'));
  const lost = after(old, ballotAt(20, 'n2'), put(19, 'b'));
  const settled = { ...old, accepted: ballotAt(30, 'n3') };
  t.false(satisfiesSession(settled, seen(lost)));
  t.true(satisfiesSession(after(settled, ballotAt(31, 'n3'), put(30, 'c')), seen(lost)), 'a later write is accepted');
});

test('a session accepts an LWW write with an older version if its history includes the version that the session saw', (t) => {
  const minted = { ...putOperation(15, 'late'), form: 'lww' as const };
  const read = after(NOTHING, ballotAt(20), put(14, 'a'));
  const on = after(read, ballotAt(30), minted);
  t.true(on.state.version.time < read.accepted.time);
  t.true(satisfiesSession(on, seen(read)));
  const beside = after(NOTHING, ballotAt(30), minted);
  t.false(
    satisfiesSession(beside, seen(read)),
    'a state whose history lacks the version that the session saw is rejected',
  );
});

test('versions alone cannot order writes by two processes in the same microsecond', (t) => {
  const one = after(NOTHING, ballotAt(10, 'n1'), put(9, 'a'));
  const other = after(NOTHING, ballotAt(10, 'n2'), put(9, 'b'));
  t.false(satisfiesSession(other, seen(one)));
  t.true(
    satisfiesSession(after(one, ballotAt(10, 'n2'), put(9, 'c')), seen(one)),
    'the operation history orders the two writes',
  );
});

test('if the session saw no version, only ballots are compared', (t) => {
  const old = after(NOTHING, ballotAt(10), put(9, 'a'));
  t.true(satisfiesSession({ ...old, accepted: ballotAt(30) }, { accepted: ballotAt(20), version: NO_VERSION }));
});

test('session reads never return to an earlier version', async (t) => {
  // Writes reach random replicas, and any state that a replica holds may be recommitted under a higher ballot.
  const step = fc.record({ kind: fc.constantFrom('lww', 'consensus', 'identity'), at: fc.nat(2), from: fc.nat(2) });
  const plan = fc.array(fc.tuple(step, fc.nat(2)), { maxLength: 40 });
  await fc.assert(
    fc.property(plan, (steps) => {
      const replicas: (Held | undefined)[] = [undefined, undefined, undefined];
      const left: string[] = [];
      let floor: SeenState | undefined;
      for (const [index, [{ kind, at, from }, reader]] of steps.entries()) {
        const time = 10 + index * 10;
        const base = replicas[from];
        if (kind === 'lww') {
          const operation = { ...putOperation(time, `v${index}`), form: 'lww' as const };
          replicas[at] = { accepted: operation.id, state: lwwState(operation) };
        } else if (kind === 'consensus')
          replicas[at] = after(base ?? NOTHING, ballotAt(time), put(time - 1, `v${index}`));
        else if (base !== undefined) replicas[at] = { ...base, accepted: ballotAt(time) };
        const held = replicas[reader];
        if (held === undefined || (floor !== undefined && !satisfiesSession(held, floor))) continue;
        const version = JSON.stringify(held.state.version);
        if (left.includes(version)) return false;
        if (floor !== undefined && version !== JSON.stringify(floor.version)) left.push(JSON.stringify(floor.version));
        floor = seen(held);
      }
      return true;
    }),
    { numRuns: 2_000 },
  );
  t.pass();
});
