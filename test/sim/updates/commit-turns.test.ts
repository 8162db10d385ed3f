/** A commit takes one turn at its keys, in the order of its age (docs/protocol.md rules T5 and T7). */
import test from 'ava';
import { isTransaction, type MutateRequest, type Reply } from '../../../src/core/requests/request.js';
import { NULL_OBSERVER, type Observer } from '../checkers/observer.js';
import { upTo } from './contention-setup.js';
import { SdkSimulation } from './sdk-simulation.js';

for (const seed of upTo(12)) {
  test.serial(`seed ${seed}: copies of a commit at one node lock its key once, and all report the commit`, (t) => {
    const lockTimes = new Map<string, number>();
    const synced: Observer['synced'] = (_node, key, _before, after) => {
      const intent = key === 'total' ? after?.state?.intent : null;
      if (intent != null) lockTimes.set(JSON.stringify(intent.attempt), intent.stamp.time);
    };
    return new SdkSimulation(seed, 'PC/EC', {}, { ...NULL_OBSERVER, synced }).run(async (simulation) => {
      const { cluster, random } = simulation;
      const writeMs = 1 + random.below(100);
      for (const { disk } of cluster.nodes) disk.speed.writeMs = writeMs;
      // Copies arrive during each step of the commit, and after it.
      const delaysMs = upTo(1 + random.below(8)).map(() => 2 + random.below(10 * writeMs));
      const replies: Reply[] = [];
      const copy = (request: MutateRequest, node: string): void => {
        for (const delayMs of delaysMs)
          simulation.clock.setTimer(delayMs, () => cluster.node(node).execute(request, (one) => replies.push(one)));
      };
      const db = await simulation.connect((request, direction, node) => {
        if (direction === 'request' && request.kind === 'mutate' && isTransaction(request)) copy(request, node);
        return 1;
      });
      await db.atomic().increment('total').put('entry', 1).commit();
      await simulation.until(() => replies.length === delaysMs.length);
      t.is(lockTimes.size, 1);
      for (const reply of replies) {
        t.like(reply, { kind: 'mutated', receipt: { replayed: true } });
        // The client dates its next writes after this ballot.
        t.true(reply.kind === 'mutated' && reply.accepted.time >= Math.max(...lockTimes.values()));
      }
      t.is((await db.get('total')).value, 1);
    });
  });

  test.serial(`seed ${seed}: commits that wait for a key get it oldest first, in any order of arrival`, (t) =>
    new SdkSimulation(seed).run(async (simulation) => {
      const { cluster, random } = simulation;
      const delaysMs = upTo(6).map(() => 1);
      const clients = await Promise.all(
        delaysMs.map((_, n) => simulation.connect((_request, way) => (way === 'request' ? delaysMs[n]! : 1))),
      );
      await clients[0]!.atomic().put('total', 0).commit();
      await simulation.sleep(100);
      for (const { disk } of cluster.nodes) disk.speed.writeMs = 60;
      // All arrive while the first one holds the key.
      for (let n = 1; n < delaysMs.length; n += 1) delaysMs[n] = 1 + random.below(40);
      const finished: number[] = [];
      await Promise.all(
        clients.map(async (db, n) => {
          await simulation.sleep(5 * n);
          await db.atomic().increment('total').commit();
          finished.push(n);
        }),
      );
      t.deepEqual(finished, [0, 1, 2, 3, 4, 5]);
    }),
  );
}
