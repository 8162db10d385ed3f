/** Regression tests: seeds that exposed bugs, each with the node settings under which it did. */
import test from 'ava';
import { drawClockPlan, drawMemberPlan, drawPlan } from './plan/draw-plan.js';
import { PRODUCTION_SETTINGS, withPinnedSettings, type NodeSettings } from './plan/node-settings.js';
import { drawZonePlan } from './plan/draw-zone-plan.js';
import { withMixedLevels } from './plan/mixed-levels.js';
import type { Plan } from './plan/plan.js';
import { runPlan, type RunResult } from './run-plan.js';
import { withTransactions } from './transactions/draw-transaction-plan.js';

/** Runs a seed whose bug needs the schedule that it has without scanning clients. */
function runWithoutScans(plan: Plan, settings?: Partial<NodeSettings>): RunResult {
  return runPlan({ ...withPinnedSettings(plan, settings), scan: undefined });
}

test('a page that spans a policy change has no receipt from the earlier policy', (t) => {
  t.is(runPlan(withPinnedSettings(drawPlan(2_092), { makesClaims: true })).violation, undefined);
});

test('a replica that stored a write during a partition is not also counted as a hinted-handoff copy', (t) => {
  t.is(runWithoutScans(drawPlan(700_589), { trustsOwnClock: true }).violation, undefined);
});

test('restoring a disk copy taken from a learner does not make the node a voter', (t) => {
  t.is(runWithoutScans(drawPlan(700_797), { trustsOwnClock: true }).violation, undefined);
});

test("a node restored from a learner's disk copy writes nothing before checking its WAL position", (t) => {
  t.is(runWithoutScans(drawPlan(631_000_187)).violation, undefined);
});

test('a recovering node, whose policy may be stale, does not change the policy', (t) => {
  t.is(runWithoutScans(drawPlan(61_000_178)).violation, undefined);
});

test('becoming a voter does not overwrite a newer membership configuration that is being persisted', (t) => {
  t.is(runWithoutScans(drawPlan(811_000_447), { trustsOwnClock: true }).violation, undefined);
});

test("a dead process's delayed request to catch up does not block other recovering nodes", (t) => {
  t.is(runWithoutScans(drawPlan(921_005_880)).violation, undefined);
});

test('a session does not mistake a missing record for its own delete after reading a put from the same round', (t) => {
  t.is(runWithoutScans(drawPlan(821_006_445)).violation, undefined);
});

test('a leaving node that loses its disk does not block rebalancing', (t) => {
  t.is(runWithoutScans(drawPlan(831_006_049)).violation, undefined);
});

test('the checker does not report a write as lost if one consensus round overwrites it and evicts its operation id', (t) => {
  t.is(runWithoutScans(drawPlan(931_004_287)).violation, undefined);
});

test('writes from before and after a rebalance use separate rounds, so receipts list the correct replicas', (t) => {
  t.is(runWithoutScans(drawPlan(651_000_080)).violation, undefined);
});

test("delayed frames from before a disk loss do not mark the node's new WAL as incomplete", (t) => {
  t.is(runWithoutScans(drawPlan(641_009_320)).violation, undefined);
});

test('the convergence check waits for a node that joins after the faults end', (t) => {
  t.is(runWithoutScans(drawPlan(661_000_483)).violation, undefined);
});

test('the receipt of a superseded LWW write does not count replicas that rejected it', (t) => {
  t.is(runWithoutScans(drawPlan(661_002_063)).violation, undefined);
});

test('a non-voter does not purge tombstones, even on request', (t) => {
  t.is(runWithoutScans(drawPlan(661_002_365), { trustsOwnClock: true }).violation, undefined);
});

test('a node that loses its disk while queued to join catches up once and blocks no other node', (t) => {
  t.is(runWithoutScans(drawPlan(691_004_012), { trustsOwnClock: true }).violation, undefined);
});

test('a node that exited on removal and is immediately added again restarts and joins', (t) => {
  t.is(runWithoutScans(drawPlan(681_007_392)).violation, undefined);
});

test('the receipt checker counts a hint that was stored and later lost with its disk', (t) => {
  t.is(runWithoutScans(drawPlan(681_011_045)).violation, undefined);
});

test('a write that a replica accepted before a rebalance is not reported as failed', (t) => {
  t.is(runWithoutScans(drawPlan(711_004_413), { trustsOwnClock: true }).violation, undefined);
});

test('the checker exempts a write at ONE whose only copy is lost while the reply is forwarded', (t) => {
  t.is(runWithoutScans(drawPlan(761_004_454)).violation, undefined);
});

test('a node removed while paused resumes and answers its pending membership request', (t) => {
  t.is(runWithoutScans(drawPlan(1_011_000_287), { trustsOwnClock: true }).violation, undefined);
});

test('a node that is added again during its decommission remains a member', (t) => {
  t.is(runWithoutScans(drawMemberPlan(1_041_008_046), { trustsOwnClock: true }).violation, undefined);
});

test('a delayed reply at ALL may list a replica that has since handed over the key', (t) => {
  t.is(runWithoutScans(drawMemberPlan(1_051_011_032)).violation, undefined);
});

test('removing a learner does not block other learners', (t) => {
  t.is(runWithoutScans(drawMemberPlan(1_071_006_008), { trustsOwnClock: true }).violation, undefined);
});

test('a learner queued to join detects when the other nodes become voters again', (t) => {
  t.is(runWithoutScans(drawMemberPlan(1_061_016_647)).violation, undefined);
});

test('a node that becomes unreachable while its removal is being committed does not leave before a pending join', (t) => {
  t.is(runWithoutScans(drawMemberPlan(1_091_002_076)).violation, undefined);
});

test('the checker sees that a last-writer-wins write builds on a fast-path write, even if they are sent out of order', (t) => {
  t.is(runWithoutScans(drawPlan(551_000_271), { trustsOwnClock: true }).violation, undefined);
});

test('membership reads are consistent under low-latency policies, so no node adopts an uncommitted change', (t) => {
  t.is(runWithoutScans(drawMemberPlan(1_231_006_255)).violation, undefined);
});

test('nodes discover a committed membership change whose coordinator crashed before announcing it', (t) => {
  t.is(runWithoutScans(drawMemberPlan(1_411_001_618), { trustsOwnClock: true }).violation, undefined);
});

test('a leaving node may acknowledge a write whose record it deletes in the same disk commit', (t) => {
  t.is(runWithoutScans(drawMemberPlan(1_431_000_345), { trustsOwnClock: true }).violation, undefined);
});

test('the checker exempts a write at ONE whose only copy is on a node removed while unreachable', (t) => {
  t.is(runWithoutScans(drawMemberPlan(1_441_008_504)).violation, undefined);
});

test('a node that is removed and added again includes its old membership record in its Merkle tree', (t) => {
  const plan = withPinnedSettings(drawMemberPlan(83_300_277), { forwardsWrites: true, trustsOwnClock: true });
  t.is(runPlan(plan).violation, undefined);
});

test('a commit that only checks keys does not fail definitely while its decision may be in flight', (t) => {
  t.is(runPlan(withPinnedSettings(withTransactions(drawPlan(6_620_005)))).violation, undefined);
});

test('the checker tells apart two operations of a restarted client that have the same time', (t) => {
  t.is(runPlan(withPinnedSettings(drawClockPlan(9_970_605), PRODUCTION_SETTINGS)).violation, undefined);
});

test("a node restored from a learner's disk copy checks its WAL before it appends to it", (t) => {
  const settings = { ...PRODUCTION_SETTINGS, counterfactualShare: 0.2 };
  t.is(runPlan(withPinnedSettings(drawPlan(31_004_195), settings)).violation, undefined);
});

for (const [seed, draw] of [
  [49_200_866, drawPlan],
  [32_000_190, drawMemberPlan],
] as const)
  test(`the checker exempts the ballot of a write whose key has a floor in the future (seed ${seed})`, (t) => {
    const plan = withPinnedSettings(draw(seed), { ...PRODUCTION_SETTINGS, makesClaims: true });
    t.is(runPlan(plan).violation, undefined);
  });

test("a write at QUORUM does not get the receipt of a write at ONE in its owner's batch", (t) => {
  t.is(runPlan(withMixedLevels(drawPlan(3_065))).violation, undefined);
});

test('a superseded write at ONE is in the conflict ledger although its node lacked the winner', (t) => {
  t.is(runPlan(withMixedLevels(drawPlan(3_988))).violation, undefined);
});

test('a write at ONE that was acknowledged while most clocks were fast is finished once its time has come', (t) => {
  t.is(runPlan(withMixedLevels(drawZonePlan(9_300_115))).violation, undefined);
});
