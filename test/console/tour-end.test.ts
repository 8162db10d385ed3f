/** Wherever the tour ends, the cluster is as it was: whole, and under the policy that it had. */
import { once } from 'node:events';
import test, { type ExecutionContext } from 'ava';
import { waitUntil } from '../../cluster/processes/wait.js';
import { Console } from '../../src/console/console.js';
import type { Policy } from '../../src/core/policy.js';
import { SILENCE_MAX_MS } from '../../src/console/tour/tour.js';
import { partsFor, ScriptedCluster } from './scripted-cluster.js';

const WAIT_MS = 20_000;
/** Steps by their numbers in requests: the cut under PC, and under PA. */
const [CUT_UNDER_PC, CUT_UNDER_PA] = [2, 3];

function started(t: ExecutionContext) {
  const cluster = new ScriptedCluster();
  cluster.policyNow = 'PA/EL';
  let skippedMs = 0;
  const noted: (Policy | undefined)[] = [];
  const console = new Console({
    ...partsFor(cluster),
    clock: { wallMs: () => Date.now(), monotonicMs: () => performance.now() + skippedMs },
    policyNote: {
      write: async (policy) => void noted.push(policy),
      clear: async () => void noted.push(undefined),
    },
  });
  t.teardown(() => console.close());
  const take = (step: number, page = 'mine') => console.control({ do: 'tour', step, page });
  const isBack = (): boolean => cluster.linkFaults.length === 0 && cluster.policyNow === 'PA/EL';
  const letPass = (ms: number): void => void (skippedMs += ms);
  return { console, cluster, take, isBack, letPass, noted };
}

test('who closes the tour half-way finds the cluster as it was', async (t) => {
  const { console, cluster, take, isBack, noted } = started(t);
  await take(CUT_UNDER_PA);
  t.is(console.view().tour.problem, undefined);
  t.like(cluster, { policyNow: 'PA/EC', linkFaults: { length: 4 } });
  t.deepEqual(noted, ['PA/EL'], 'written down in case that this process ends');
  await console.control({ do: 'tour-leave', page: 'mine' });
  t.true(isBack());
  t.is(noted.at(-1), undefined);
  t.is(console.view().tour.step, undefined);
});

test('of two pages that take the tour, the last one ends it', async (t) => {
  const { console, take, isBack } = started(t);
  await take(CUT_UNDER_PA);
  await console.control({ do: 'tour-stay', page: 'other' });
  await console.control({ do: 'tour-leave', page: 'mine' });
  t.false(isBack());
  await console.control({ do: 'tour-leave', page: 'other' });
  t.true(isBack());
});

test('a page that falls silent has left, whoever else watches', async (t) => {
  const { console, take, isBack, letPass } = started(t);
  t.teardown(console.listen({ view: () => undefined, second: () => undefined }));
  await take(CUT_UNDER_PA);
  letPass(SILENCE_MAX_MS - 2_000);
  await console.control({ do: 'tour-stay', page: 'mine' });
  letPass(SILENCE_MAX_MS - 2_000);
  t.false(isBack());
  letPass(SILENCE_MAX_MS);
  t.true(await waitUntil(isBack, WAIT_MS));
});

test('a step that waits is broken off', async (t) => {
  const { console, cluster, take, isBack } = started(t);
  cluster.policyNow = 'PA/EC';
  // Under PA nobody refuses: the step waits for what does not come.
  const step = take(CUT_UNDER_PC);
  t.true(await waitUntil(() => cluster.linkFaults.length > 0, WAIT_MS));
  await console.control({ do: 'tour-leave', page: 'mine' });
  await step;
  t.deepEqual(cluster.linkFaults, []);
  t.false(isBack(), 'the policy was not the tour’s');
});

test('where a step fails, all is put back at once, and the view says so', async (t) => {
  const { console, cluster, take, isBack } = started(t);
  const links = cluster.links!;
  const real = links.drawApart.bind(links);
  links.drawApart = async (apart) => {
    await real(apart);
    throw new Error('The proxies said no.');
  };
  await take(CUT_UNDER_PA);
  t.true(isBack());
  t.regex(console.view().tour.problem ?? '', /The proxies said no\. .*healed.*policy/);
});

test('what could not be put back is tried again', async (t) => {
  const { console, cluster, take, isBack } = started(t);
  await take(CUT_UNDER_PA);
  const real = cluster.heal.bind(cluster);
  let attempts = 0;
  cluster.heal = async () => {
    attempts += 1;
    if (attempts < 3) throw new Error('not yet');
    await real();
  };
  await t.throwsAsync(console.control({ do: 'tour-leave', page: 'mine' }), { message: 'not yet' });
  t.true(await waitUntil(isBack, WAIT_MS));
});

test('the console that is stopped puts back what its tour changed', async (t) => {
  const { console, take, isBack } = started(t);
  await take(CUT_UNDER_PA);
  await console.close();
  t.true(isBack());
});

test('a policy that somebody chose during the tour stays, and so do faults that are not the tour’s', async (t) => {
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
  const warned = once(process, 'warning');
  await console.close();
  t.like((await warned)[0], { code: 'FULCRUM_TOUR_NOT_UNDONE', detail: 'Error: no proxies' });
  cluster.heal = heal;
});
