import test from 'ava';
import { SeededRandom } from '../../../chaos/measure/seeded-random.js';
import { encodeRecord } from '../../../src/adapters/disk/record-codec.js';
import { adopt, mayAdopt } from '../../../src/core/register/adopt-state.js';
import { NO_BALLOT } from '../../../src/core/register/ballot.js';
import { headerOf, replayOnDamaged } from '../../../src/core/register/damaged-record.js';
import { makeOperation, type Mutation } from '../../../src/core/register/operation.js';
import { applyOwnerWrite } from '../../../src/core/register/owner-path.js';
import type { PromiseReply } from '../../../src/core/register/peer-message.js';
import type { ReplicaRecord } from '../../../src/core/register/register.js';
import { NO_VERSION } from '../../../src/core/register/version.js';
import { ballotAt, INCARNATION, recordOf, TIME } from '../../conformance/records.js';

function drawMutation(random: SeededRandom, { state }: ReplicaRecord): Mutation {
  const expect = [null, 'absent' as const, state!.version, NO_VERSION][random.below(4)] ?? null;
  const content = { value: new Uint8Array(1 + random.below(5)), encoding: 'bytes' } as const;
  const attempt = { time: TIME + random.below(2), incarnation: INCARNATION, slot: 0, generation: 0 };
  const write =
    [null, { ...content, expiresAt: 0 }, { ...content, value: null, expiresAt: 0 }][random.below(3)] ?? null;
  const mutations: Mutation[] = [
    { kind: 'put', ...content, ttlMs: random.below(3), expect },
    { kind: 'delete', expect },
    { kind: 'lock', attempt, holdMs: 1, write, expect, waits: false },
    { kind: 'release', attempt, stamp: random.below(2) === 0 ? null : (state!.intent?.stamp ?? null), expect: null },
  ];
  return mutations[random.below(mutations.length)]!;
}

test('replaying writes on a damaged record gives the header of the record that the writes produced', (t) => {
  const random = new SeededRandom(28);
  let [intact, damaged, applied] = [recordOf(), headerOf(recordOf()), 0];
  for (let step = 1; step <= 3_000; step += 1) {
    const operation = makeOperation(ballotAt(step * 700), 'consensus', drawMutation(random, intact));
    const context = { now: operation.id.time, windowSize: 4, lifetime: 5_000 };
    const after = applyOwnerWrite(intact, operation, context)?.record;
    if (after === undefined) continue;
    [intact, damaged] = [after, replayOnDamaged(damaged, operation, context)!];
    t.true(Buffer.from(encodeRecord(damaged)).equals(encodeRecord(headerOf(intact))), `step ${step}`);
    applied += 1;
  }
  t.true(applied > 1_000);
});

/** A positive number is the time of an intact state, a negative one that of a damaged state, and 0 is no state. */
function promiseOf(held: number): PromiseReply {
  const record = recordOf({}, Math.abs(held));
  const { accepted, state } = held === 0 ? { accepted: NO_BALLOT, state: null } : held < 0 ? headerOf(record) : record;
  return { kind: 'promised', accepted, state, maxOpTime: 0, incarnation: INCARNATION, floor: NO_BALLOT };
}

for (const [replicas, held, adopted] of [
  [1, [-2], undefined],
  [2, [-2, 1], 1],
  [3, [-2, 2], 2],
  [3, [-2, 3], 3],
  [3, [-2, 1], undefined],
  [3, [-2, 0], undefined],
  [3, [-2, 1, 0], 1],
  [4, [-2, 1, 1], 1],
  [5, [-2, 1, 1], undefined],
  [5, [-2, 1, 1, 1], 1],
] as const)
  test(`with ${replicas} replicas, the promises ${held.join()} adopt ${adopted ?? 'nothing'}`, (t) => {
    const promises = held.map(promiseOf);
    t.deepEqual(mayAdopt(promises, replicas) ? adopt(promises).accepted : undefined, adopted && ballotAt(adopted));
  });
