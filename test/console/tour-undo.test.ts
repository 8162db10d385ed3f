/** Tests that the network and the policy are restored however the tour ends. */
import { once } from 'node:events';
import test, { type ExecutionContext } from 'ava';
import { waitUntil } from '../../cluster/processes/wait.js';
import { Console } from '../../src/console/console.js';
import type { Policy } from '../../src/core/policy.js';
import { HEARTBEAT_TIMEOUT_MS } from '../../src/console/tour/tour.js';
import { FakeClock } from '../client/fake-clock.js';
import { depsFor, ScriptedCluster } from './scripted-cluster.js';

const WAIT_MS = 240_000;
/** Indexes of the two tour steps that partition the cluster. */
const [CUT_UNDER_PC, CUT_UNDER_PA] = [2, 3];

function started(t: ExecutionContext) {
  const cluster = new ScriptedCluster();
  cluster.policyNow = 'PA/EL';
  const clock = new FakeClock();
  const noted: (Policy | undefined)[] = [];
  const console = new Console({
    ...depsFor(cluster, clock),
    savedPolicy: {
      write: async (policy) => void noted.push(policy),
      clear: async () => void noted.push(undefined),
    },
  });
  t.teardown(() => console.close());
  const take = (step: number, page = 'mine') => console.control({ do: 'tour', step, page });
  const isBack = (): boolean => cluster.linkFaults.length === 0 && cluster.policyNow === 'PA/EL';
  return { console, cluster, take, isBack, clock, noted };
}

test('closing the tour halfway restores the cluster', async (t) => {
  const { console, cluster, take, isBack, noted } = started(t);
  await take(CUT_UNDER_PA);
  t.is(console.view().tour.problem, undefined);
  t.like(cluster, { policyNow: 'PA/EC', linkFaults: { length: 4 } });
  t.deepEqual(noted, ['PA/EL'], 'the original policy is saved in case of a crash');
  await console.control({ do: 'tour-leave', page: 'mine' });
  t.true(isBack());
  t.is(noted.at(-1), undefined);
  t.is(console.view().tour.step, undefined);
});

test('the guided tour ends only when the last browser tab leaves it', async (t) => {
  const { console, take, isBack } = started(t);
  await take(CUT_UNDER_PA);
  await console.control({ do: 'tour-stay', page: 'other' });
  await console.control({ do: 'tour-leave', page: 'mine' });
  t.false(isBack());
  await console.control({ do: 'tour-leave', page: 'other' });
  t.true(isBack());
});

test('the tour ends when its heartbeats stop, even if the console has other listeners', async (t) => {
  const { console, take, isBack, clock } = started(t);
  t.teardown(console.listen({ view: () => undefined, second: () => undefined }));
  await take(CUT_UNDER_PA);
  await clock.pass(HEARTBEAT_TIMEOUT_MS - 2_000);
  await console.control({ do: 'tour-stay', page: 'mine' });
  await clock.pass(HEARTBEAT_TIMEOUT_MS);
  t.false(isBack());
  await clock.pass(1_000);
  t.true(await waitUntil(isBack, WAIT_MS));
});

test('leaving the tour aborts a waiting step', async (t) => {
  const { console, cluster, take, isBack } = started(t);
  cluster.policyNow = 'PA/EC';
  // This tour step stays blocked: it waits for a rejected request, and an availability-first (PA) policy rejects none.
  const step = take(CUT_UNDER_PC);
  t.true(await waitUntil(() => cluster.linkFaults.length > 0, WAIT_MS));
  await console.control({ do: 'tour-leave', page: 'mine' });
  await step;
  t.deepEqual(cluster.linkFaults, []);
  t.false(isBack(), 'a policy that the tour did not set is kept');
});

test('a failed tour step undoes the changes to the cluster and reports the error', async (t) => {
  const { console, cluster, take, isBack } = started(t);
  const links = cluster.links!;
  const real = links.isolate.bind(links);
  links.isolate = async (apart) => {
    await real(apart);
    throw new Error('The proxies said no.');
  };
  await take(CUT_UNDER_PA);
  t.true(isBack());
  t.regex(console.view().tour.problem ?? '', /The proxies said no\. .*healed.*policy/);
});

test('undoing the changes of the guided tour is retried after a failure', async (t) => {
  const { console, cluster, take, isBack, clock } = started(t);
  await take(CUT_UNDER_PA);
  const real = cluster.heal.bind(cluster);
  let attempts = 0;
  cluster.heal = async () => {
    attempts += 1;
    if (attempts < 3) throw new Error('not yet');
    await real();
  };
  await t.throwsAsync(console.control({ do: 'tour-leave', page: 'mine' }), { message: 'not yet' });
  await clock.pass(2_000);
  t.true(await waitUntil(isBack, WAIT_MS));
});

test('closing the console undoes the changes of its tour', async (t) => {
  const { console, take, isBack } = started(t);
  await take(CUT_UNDER_PA);
  await console.close();
  t.true(isBack());
});

test('ending the tour keeps a policy and faults that the operator set', async (t) => {
  const { console, cluster, take } = started(t);
  await take(1);
  await console.control({ do: 'cut', a: 'n1', b: 'n2' });
  await console.control({ do: 'policy', policy: 'PC/EL' });
  await console.control({ do: 'tour-leave', page: 'mine' });
  t.like(cluster, { policyNow: 'PC/EL', linkFaults: { length: 2 } });
});

test('a console that closes without undoing its tour emits a warning', async (t) => {
  const { console, cluster, take } = started(t);
  await take(CUT_UNDER_PA);
  const heal = cluster.heal.bind(cluster);
  cluster.heal = () => Promise.reject(new Error('no proxies'));
  // oxlint-disable-next-line typescript/no-unsafe-class-instance-assignment -- process is an EventEmitter
  const warned = once(process, 'warning');
  await console.close();
  t.like((await warned)[0], { code: 'FULCRUM_TOUR_NOT_UNDONE', detail: 'Error: no proxies' });
  cluster.heal = heal;
});
