import test from 'ava';
import { Admin } from '../../src/client/admin/admin.js';
import type { Policy } from '../../src/core/policy.js';
import type { AdminCalls, NodeReport, PolicyStep } from '../../src/ports/admin.js';
import { TestCluster } from '../node/test-cluster.js';
import { gone } from './fake-admin.js';
import { FakeClock } from './fake-clock.js';

const IDS = ['n1', 'n2', 'n3'];

/** Returns an admin client for simulated nodes. The client cannot reach the nodes in `hidden`. */
function administered(policy: Policy = 'PC/EC') {
  const cluster = new TestCluster({ policy });
  const hidden = new Set<string>();
  const told: string[] = [];
  const nodes = IDS.map((id) => ({ id, address: id }));
  const changeAt = (id: string, wanted: Policy): PolicyStep => {
    const steps: PolicyStep[] = [];
    cluster.of(id).node.changePolicy(wanted, (step) => steps.push(step));
    cluster.timeline.advance(5_000);
    return steps.at(-1)!;
  };
  const open = (id: string): Pick<AdminCalls, 'status' | 'changePolicy'> => ({
    status: async () => {
      if (hidden.has(id)) throw gone;
      const { node } = cluster.of(id);
      return {
        node: id,
        nodes,
        ready: node.ready(),
        reachable: IDS.filter((peer) => peer !== id && node.reaches(peer)),
        members: { epoch: 1, phase: node.memberStatus.phase },
        policy: node.policyState.policy,
        policyEpoch: node.policyState.epoch,
      } as unknown as NodeReport;
    },
    changePolicy: async (wanted) => {
      told.push(id);
      return changeAt(id, wanted);
    },
  });
  const hooks = { open };
  const admin = new Admin(nodes, (id) => hooks.open(id) as AdminCalls, new FakeClock());
  const isolate = (...ids: string[]): void => {
    for (const id of ids) cluster.network.isolate(id);
    cluster.timeline.advance(2_000);
  };
  const policies = (): Policy[] => IDS.map((id) => cluster.of(id).node.policyState.policy);
  return { cluster, admin, hooks, hidden, told, changeAt, isolate, policies };
}

for (const isolated of [[], ['n1'], ['n3'], ['n1', 'n2']]) {
  test(`a weaker policy is sent once to each side, with [${isolated.join(' ')}] isolated`, async (t) => {
    const { cluster, admin, told, isolate, policies } = administered();
    isolate(...isolated);
    t.like(await admin.changePolicy('PA/EC'), { phase: 'done', policy: 'PA/EC', waitingFor: [] });
    t.deepEqual(policies(), ['PA/EC', 'PA/EC', 'PA/EC']);
    t.is(told.length, isolated.length + 1);
    for (const id of isolated) cluster.network.reconnect(id);
    cluster.timeline.advance(3_000);
    t.is(new Set(IDS.map((id) => cluster.of(id).node.policyState.epoch)).size, 1);
    t.is((await admin.changePolicy('PC/EC')).phase, 'done');
    t.deepEqual(policies(), ['PC/EC', 'PC/EC', 'PC/EC']);
  });
}

test('a node that neither the client nor a peer reaches is named, and repeating the change tells it', async (t) => {
  const { admin, hidden, isolate, policies } = administered();
  isolate('n3');
  hidden.add('n3');
  t.deepEqual((await admin.changePolicy('PA/EC')).waitingFor, ['n3']);
  hidden.clear();
  t.deepEqual((await admin.changePolicy('PA/EC')).waitingFor, []);
  t.deepEqual(policies(), ['PA/EC', 'PA/EC', 'PA/EC']);
});

test('a node that only its peers reach is not named', async (t) => {
  const { admin, hidden, policies } = administered();
  hidden.add('n3');
  t.deepEqual((await admin.changePolicy('PA/EC')).waitingFor, []);
  t.deepEqual(policies(), ['PA/EC', 'PA/EC', 'PA/EC']);
});

test('asking for the old policy fails if the other side already has a newer one', async (t) => {
  const { admin, changeAt, isolate } = administered();
  isolate('n3');
  changeAt('n3', 'PA/EC');
  await t.throwsAsync(admin.changePolicy('PC/EC'), { code: 'UNAVAILABLE', message: /stays PA\/EC/ });
});

test('a side whose request fails is named', async (t) => {
  const { admin, hooks, isolate } = administered();
  const { open } = hooks;
  hooks.open = (id) => (id === 'n3' ? { ...open(id), changePolicy: () => Promise.reject(gone) } : open(id));
  isolate('n3');
  t.deepEqual((await admin.changePolicy('PA/EC')).waitingFor, ['n3']);
});

test('a concurrent change on the other side is not overwritten', async (t) => {
  const { admin, hooks, changeAt, isolate, told } = administered();
  const { open } = hooks;
  hooks.open = (id) => ({
    ...open(id),
    changePolicy: (...args) => {
      changeAt('n3', 'PC/EL');
      return open(id).changePolicy(...args);
    },
  });
  isolate('n3');
  t.deepEqual((await admin.changePolicy('PA/EL')).waitingFor, ['n3']);
  t.deepEqual(told, ['n1']);
});

test('a change that was made does not fail if no node answers afterwards', async (t) => {
  const { admin, hooks, hidden, isolate } = administered();
  const { open } = hooks;
  hooks.open = (id) => ({
    ...open(id),
    changePolicy: (...args) => {
      for (const one of IDS) hidden.add(one);
      return open(id).changePolicy(...args);
    },
  });
  isolate('n3');
  t.like(await admin.changePolicy('PA/EC'), { phase: 'done', waitingFor: ['n2', 'n3'] });
});
