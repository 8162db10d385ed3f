/** Transactions that commit during a backup (docs/protocol.md rule T12). */
import test from 'ava';
import { UntrackedTransactions } from '../../../src/adapters/backup/slot-marks.js';
import { POLICIES } from '../../../src/core/policy.js';
import { markRequestProblem, type MarkRequest } from '../../../src/core/transaction/mark-change.js';
import { decodeSlot } from '../../../src/core/transaction/slot-codec.js';
import { MARK_LIFETIME_MS, slotKey } from '../../../src/core/transaction/slot.js';
import { TestCluster, type Answer, type ClusterOptions } from '../../node/test-cluster.js';
import { until } from '../../until.js';
import { commit, SLOT, SteppedBackup } from './stepped-backup.js';

async function begun(options?: ClusterOptions) {
  const cluster = new TestCluster(options);
  const write = (value: string): unknown => cluster.mutated(commit(cluster, { a: value, b: value }));
  write('0');
  const backup = new SteppedBackup(cluster);
  await backup.tracker.begin(() => undefined);
  return { cluster, backup, write };
}

const slotOf = (cluster: TestCluster) => decodeSlot(cluster.of('n1').store.records.get(slotKey(SLOT))!.state!.value!)!;

test('a commit between two reads of the copy is included wholly, without a pause', async (t) => {
  const { cluster, backup } = await begun();
  backup.copy('a');
  cluster.mutated(commit(cluster, { a: null, b: '1', created: '1' }));
  backup.copy('b');
  t.deepEqual(backup.values, { a: '0', b: '1' });
  t.deepEqual(await backup.finish(), { a: null, b: '1', created: '1' });
  t.deepEqual(backup.pauses, []);
  t.is(slotOf(cluster).mark, null);
});

for (const [readMs, pauses] of [
  [0, [2_000]],
  [3_000, [2_000, 4_000]],
] as const) {
  test(`constant commits are paused for reads of ${readMs} ms, and single-key writes are not`, async (t) => {
    const { cluster, backup, write } = await begun();
    const commits: Answer[] = [];
    write('1');
    backup.afterRead = (key) => {
      if (key !== 'a') return;
      commits.push(commit(cluster, { a: `v${commits.length}`, b: `v${commits.length}` }));
      cluster.written('n1', 'plain', 'v');
      cluster.timeline.advance(readMs);
    };
    const values = await backup.finish();
    t.deepEqual(values, { a: `v${commits.length - 2}`, b: `v${commits.length - 2}` });
    t.deepEqual(backup.pauses, [...pauses]);
    for (const answer of commits) t.is(cluster.reply(answer, 100).kind, 'mutated');
  });
}

test('a transaction that began locking before a pause does not commit during it, and holds no lock', async (t) => {
  const { cluster, backup } = await begun();
  const [first, second] = cluster.replicasOf(slotKey(SLOT));
  const [near, far] = [cluster.key(first!), cluster.key(second!)];
  const isLocked = (): boolean => cluster.of(first!).store.records.get(near)?.state?.intent != null;
  cluster.network.delayMs = ({ frame }) => (frame.kind === 'forward' ? 100 : 0);
  const answer = commit(cluster, { [near]: '1', [far]: '1' });
  cluster.timeline.settle();
  cluster.network.delayMs = () => 0;
  await backup.marks.take(2_000);
  t.true(isLocked());
  cluster.timeline.advance(1_000);
  t.deepEqual([answer.replies, isLocked()], [[], false]);
  t.is(cluster.reply(answer, 1_200).kind, 'mutated', 'the pause ends without the backup');
  t.deepEqual(await backup.finish(), { [near]: '1', [far]: '1' });
});

test('keys are listed again after a lost reply, and after a later commit despite late duplicates', async (t) => {
  const { backup, write } = await begun();
  const take = async (): Promise<string[]> => {
    backup.marks.written.clear();
    await backup.marks.take(0);
    return [...backup.marks.written];
  };
  write('1');
  backup.afterMarks = () => {
    backup.afterMarks = () => undefined;
    throw new Error('the reply is lost');
  };
  t.deepEqual(await take(), ['a', 'b']);
  t.deepEqual(await take(), []);
  write('2');
  for (const request of backup.requests) backup.deliver(request);
  t.deepEqual(await take(), ['a', 'b']);
});

for (const isRecreated of [false, true]) {
  test(`a lost mark fails the backup${isRecreated ? ', even if a late request marks the slot again' : ''}`, async (t) => {
    const { cluster, backup, write } = await begun();
    cluster.timeline.advance(MARK_LIFETIME_MS);
    write('1');
    if (isRecreated) for (const request of backup.requests) backup.deliver(request);
    t.is(slotOf(cluster).mark !== null, isRecreated);
    await t.throwsAsync(backup.finish(), { instanceOf: UntrackedTransactions });
  });
}

test('a second backup waits while the first renews its marks, and takes over once it stops', async (t) => {
  const { cluster, backup, write } = await begun();
  const second = new SteppedBackup(cluster);
  t.true(await second.marks.areNeeded());
  for (let round = 0; round < 2; round += 1) {
    cluster.timeline.advance(0.6 * MARK_LIFETIME_MS);
    t.false(await second.marks.mark());
    backup.timeline.advance(0.6 * MARK_LIFETIME_MS);
    await until(() => backup.timeline.timers === 1);
  }
  cluster.timeline.advance(MARK_LIFETIME_MS);
  await second.tracker.begin(() => t.fail());
  await t.throwsAsync(backup.finish(), { instanceOf: UntrackedTransactions });
  await backup.tracker.end();
  write('1');
  t.deepEqual(await second.finish(), { a: '1', b: '1' });
});

test('without transactions a backup writes nothing, and it fails if they are enabled meanwhile', async (t) => {
  const cluster = new TestCluster();
  const [before, during] = [new SteppedBackup(cluster), new SteppedBackup(cluster)];
  for (const { tracker } of [before, during]) await tracker.begin(() => t.fail());
  t.deepEqual(await before.finish(), {});
  t.false(cluster.of('n1').store.records.has(slotKey(0)));
  cluster.mutated(commit(cluster, { a: '1' }));
  await t.throwsAsync(during.finish(), { message: /enabled during the copy/ });
});

for (const policy of POLICIES) {
  test(`${policy}: with a node down, a backup includes a committed write whose release is late`, async (t) => {
    const { cluster, backup } = await begun({ policy });
    const [first, second, third] = cluster.replicasOf(slotKey(SLOT));
    const [near, far] = [cluster.key(first!), cluster.key(second!)];
    cluster.network.isolate(third!);
    cluster.timeline.advance(3_000);
    let forwards = 0;
    cluster.network.delayMs = ({ frame }) => (frame.kind === 'forward' && (forwards += 1) === 2 ? 200 : 0);
    cluster.mutated(commit(cluster, { [near]: '1', [far]: '1' }));
    t.true(cluster.of(first!).store.records.get(far)!.state!.hasPendingWrite);
    t.deepEqual(await backup.finish(), { [near]: '1', [far]: '1' });
  });
}

test('a malformed request for marks is refused', (t) => {
  const one = { slot: 1, received: 0 };
  const valid: MarkRequest = { action: 'take', backup: 'b', pauseMs: 0, slots: [one] };
  t.is(markRequestProblem(valid), undefined);
  const changes = [
    { action: '' },
    { backup: '' },
    { pauseMs: 60_000 },
    { slots: [one, one] },
    { slots: [{ ...one, slot: 1_024 }] },
  ];
  for (const change of changes) t.regex(markRequestProblem({ ...valid, ...change } as MarkRequest)!, /must/);
});
