/** A fixed stretch of seeds for each scheduler, as a net for every change; `npm run sim` goes on from there. */
import test from 'ava';
import { drawMemberPlan, drawPlan } from './plan/draw-plan.js';
import { runPlan } from './run-plan.js';
import { runSeeds } from './plan/seeds.js';

const SEEDS = 120;

for (const { scheduler, first } of [
  { scheduler: 'timing', first: 1 },
  { scheduler: 'micro-step', first: 1_000_001 },
] as const) {
  test(`no invariant is broken in ${SEEDS} runs of the ${scheduler} scheduler`, (t) => {
    t.timeout(600_000);
    const { operations, failure } = runSeeds(first, SEEDS, scheduler);
    t.is(failure, undefined);
    t.true(operations > SEEDS * 20, `${operations} operations`);
  });

  test(`a run of the ${scheduler} scheduler is the same every time, to the bit`, (t) => {
    const [one, other] = [1, 2].map(() => runPlan(drawPlan(first + 17, scheduler), { trace: true }));
    t.deepEqual(one, other);
    t.true(one!.transcript.length > 50);
  });
}

test('a home replica that took a degraded write itself is not counted as a hinted copy too', (t) => {
  t.is(runPlan(drawPlan(700_589)).violation, undefined);
});

test('a disk that was copied while its node was learning, and is brought back later, does not make it vote', (t) => {
  t.is(runPlan(drawPlan(700_797)).violation, undefined);
});

test('a disk that was copied while its node was learning is not written to before the node has asked', (t) => {
  t.is(runPlan(drawPlan(631_000_187)).violation, undefined);
});

test('a node that does not take part yet, and may have forgotten which policy holds, changes none', (t) => {
  t.is(runPlan(drawPlan(61_000_178)).violation, undefined);
});

test('newer members that are being written are not overwritten by those that a node begins to vote with', (t) => {
  t.is(runPlan(drawPlan(811_000_447)).violation, undefined);
});

test('an earlier process of a node that asks late to learn keeps no other node from learning', (t) => {
  t.is(runPlan(drawPlan(921_005_880)).violation, undefined);
});

test('a session that deleted a key, and read what was put in the same round, does not take a missing record for the deletion', (t) => {
  t.is(runPlan(drawPlan(821_006_445)).violation, undefined);
});

test('a node that leaves, and has lost its disk on the way, does not hold up the others for good', (t) => {
  t.is(runPlan(drawPlan(831_006_049)).violation, undefined);
});

test('a write that its key forgets in the round that replaces it is not taken for lost', (t) => {
  t.is(runPlan(drawPlan(931_004_287)).violation, undefined);
});

test('writes from before and after their key moved share no round, whose replicas one of them would misname', (t) => {
  t.is(runPlan(drawPlan(651_000_080)).violation, undefined);
});

test('late frames of a process whose disk was lost do not put the new log of its node in doubt', (t) => {
  t.is(runPlan(drawPlan(641_009_320)).violation, undefined);
});

test('a node that is added only after the faults have ended is waited for before replicas are compared', (t) => {
  t.is(runPlan(drawPlan(661_000_483)).violation, undefined);
});

test('a latency write that a majority has found superseded is not said to have copies there', (t) => {
  t.is(runPlan(drawPlan(661_002_063)).violation, undefined);
});

test('a node that does not vote yet forgets no deletion, also when it is told to', (t) => {
  t.is(runPlan(drawPlan(661_002_365)).violation, undefined);
});

test('a node that loses its disk while it waits for its turn to join learns once, and holds up nobody', (t) => {
  t.is(runPlan(drawPlan(691_004_012)).violation, undefined);
});

test('a node that is added again just after it was removed, and has ended for that, is started and joins', (t) => {
  t.is(runPlan(drawPlan(681_007_392)).violation, undefined);
});

test('a hint counts that its keeper had when it said so, and has lost with its disk since', (t) => {
  t.is(runPlan(drawPlan(681_011_045)).violation, undefined);
});

test('a write that a replica had taken before its key moved is not answered as failed afterwards', (t) => {
  t.is(runPlan(drawPlan(711_004_413)).violation, undefined);
});

test('a write at ONE whose only copy is lost while its answer is passed on is not looked for', (t) => {
  t.is(runPlan(drawPlan(761_004_454)).violation, undefined);
});

test('a node that was removed during its pause is woken, and answers the operator who had asked it', (t) => {
  t.is(runPlan(drawPlan(1_011_000_287)).violation, undefined);
});

test('a node that is added again while its keys move away stays', (t) => {
  t.is(runPlan(drawMemberPlan(1_041_008_046)).violation, undefined);
});

test('an answer that has waited for ALL may name a replica that has handed its key over since', (t) => {
  t.is(runPlan(drawMemberPlan(1_051_011_032)).violation, undefined);
});

test('a node that is removed while it learns keeps no other node from learning', (t) => {
  t.is(runPlan(drawMemberPlan(1_071_006_008)).violation, undefined);
});

test('a node that learns while it waits for its turn to join finds out when the others vote again', (t) => {
  t.is(runPlan(drawMemberPlan(1_061_016_647)).violation, undefined);
});

test('a node that falls silent only while its removal is decided does not go before the one that comes', (t) => {
  t.is(runPlan(drawMemberPlan(1_091_002_076)).violation, undefined);
});

test('a latency write knows the write of its owner that it was made on, also where it leaves before that', (t) => {
  t.is(runPlan(drawPlan(551_000_271)).violation, undefined);
});

test('where reads are not consistent, those of the seats are: nobody goes by a change that was never chosen', (t) => {
  t.is(runPlan(drawMemberPlan(1_231_006_255)).violation, undefined);
});

test('seats whose writer died before it told anybody are gone by once they are read: no learner waits for ever', (t) => {
  t.is(runPlan(drawMemberPlan(1_411_001_618)).violation, undefined);
});

test('a node that leaves may agree to a write whose record it drops in the same commit', (t) => {
  t.is(runPlan(drawMemberPlan(1_431_000_345)).violation, undefined);
});

test('a write at ONE whose only copy is cut off while its node is removed is not looked for', (t) => {
  t.is(runPlan(drawMemberPlan(1_441_008_504)).violation, undefined);
});
