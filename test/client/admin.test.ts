import { inspect } from 'node:util';
import test from 'ava';
import { mergedConflicts, type Admin } from '../../src/client/admin/admin.js';
import { FulcrumError, invalidArgument } from '../../src/core/errors.js';
import type { ReportedConflict } from '../../src/ports/admin.js';
import { fc } from '../property-testing.js';
import { cluster, FEWER, gone, late, NODES, unsure } from './fake-admin.js';

function conflict(key: string, node: string, changes: Partial<ReportedConflict> = {}): ReportedConflict {
  const side = { version: `v-${key}`, writer: 'c', writtenAtMs: 1, value: key, deleted: false, valueBytes: 1 };
  return { key, discarded: side, winner: side, certain: false, heldBy: [node], seenAtMs: 5, ...changes };
}

test('status discovers all nodes from one address and reports why a node is down', async (t) => {
  const { admin, of } = cluster(['n2:1']);
  of('n3').down = true;
  const nodes = await admin.status();
  t.deepEqual(
    nodes.map(({ id, report, problem }) => [id, report?.node, problem?.code]),
    [
      ['n1', 'n1', undefined],
      ['n2', 'n2', undefined],
      ['n3', undefined, 'UNAVAILABLE'],
    ],
  );
});

test('a removed node is not listed, even if the seed has not heard of the removal', async (t) => {
  const { admin, of } = cluster(['n1:1']);
  of('n2').members = { ...of('n2').members, epoch: 2, nodes: ['n2', 'n3'] };
  t.deepEqual(
    (await admin.members()).nodes.map(({ id }) => id),
    ['n2', 'n3'],
  );
});

test('status names every node in its error if none responds', async (t) => {
  const { admin, of } = cluster(['n1:1', 'n2:1']);
  of('n1').down = true;
  of('n2').down = true;
  const error = await t.throwsAsync(admin.status(), { instanceOf: FulcrumError });
  t.regex(error.message, /n1:1 \(gone\); n2:1 \(gone\)/);
  t.is(of('n1').timesSeen, 1, 'a refused connection is not retried');
});

test('status retries with a longer timeout if all nodes time out', async (t) => {
  const { admin, of } = cluster();
  of('n1').down = true;
  of('n2').takesMs = 5_000;
  of('n3').takesMs = Infinity;
  t.deepEqual(
    (await admin.status()).map(({ problem }) => problem?.code),
    ['UNAVAILABLE', undefined, 'TIMEOUT'],
  );
});

test('status does not retry a slow node if others respond', async (t) => {
  const { admin, of } = cluster();
  of('n2').takesMs = 5_000;
  t.is((await admin.status())[1]!.problem?.code, 'TIMEOUT');
});

test('status omits a removed node that still reports the old membership', async (t) => {
  const { admin, of } = cluster();
  for (const id of ['n2', 'n3']) {
    of(id).nodes = NODES.slice(1);
    of(id).members = { ...of(id).members, epoch: 5, nodes: ['n2', 'n3'] };
  }
  t.deepEqual(
    (await admin.members()).nodes.map(({ id }) => id),
    ['n2', 'n3'],
  );
});

test('status uses the members that it has seen once its seed is gone', async (t) => {
  const { admin, of } = cluster(['n1:1']);
  await admin.status();
  of('n1').down = true;
  t.deepEqual(
    (await admin.status()).map(({ id, report }) => [id, report?.node]),
    [
      ['n1', undefined],
      ['n2', 'n2'],
      ['n3', 'n3'],
    ],
  );
});

test("status ignores another cluster at a former member's address", async (t) => {
  const { admin, of } = cluster(['n1:1']);
  await admin.status();
  of('n1').down = true;
  of('n2').down = true;
  of('n3').cluster = 'other';
  await t.throwsAsync(admin.status(), { code: 'UNAVAILABLE' });
});

test('removing the only seed resolves, although that node exits before it reports the result', async (t) => {
  const { admin, clock, of } = cluster(['n1:1']);
  of('n1').changeMembers = () => {
    of('n1').down = true;
    for (const id of ['n2', 'n3']) {
      of(id).nodes = NODES.slice(1);
      of(id).members = { ...of(id).members, epoch: 5, nodes: ['n2', 'n3'] };
    }
    return Promise.resolve();
  };
  const removing = admin.changeMembers({ kind: 'remove', node: 'n1' }, { timeoutMs: 5_000 });
  const [{ nodes }] = await Promise.all([removing, clock.pass(10_000)]);
  t.deepEqual(
    nodes.map(({ id }) => id),
    ['n2', 'n3'],
  );
});

test('changePolicy uses a responding node and reports each step', async (t) => {
  const { admin, of } = cluster();
  of('n1').down = true;
  of('n2').steps = [{ phase: 'announcing' }, { phase: 'settling', settledShare: 0.5 }, { phase: 'done', keys: 7 }];
  const told: string[] = [];
  const last = await admin.changePolicy('PC/EC', { onStep: ({ phase }) => told.push(phase) });
  t.deepEqual(told, ['announcing', 'settling', 'done']);
  t.is(last.keys, 7);
});

test('a refused policy change fails with a definite UNAVAILABLE that names the reason and the missing nodes', async (t) => {
  const { admin, of } = cluster();
  of('n1').steps = [{ phase: 'refused', reason: 'n3 cannot be reached', waitingFor: ['n3'] }];
  const error = await t.throwsAsync(admin.changePolicy('PC/EC'), { instanceOf: FulcrumError });
  t.like(error, { code: 'UNAVAILABLE', definite: true, missing: ['n3'] });
  t.regex(error.message, /stays PA\/EC: n3 cannot be reached/);
});

test('a membership change is retried after a transient error', async (t) => {
  const { admin, clock, of } = cluster();
  of('n1').refuses = (time) => [gone, unsure][time - 1];
  const [members] = await Promise.all([admin.changeMembers(FEWER), clock.pass(5_000)]);
  t.deepEqual([members.replicas, of('n1').timesAsked], [2, 3]);
});

test('a membership change is retried on another node if the first one dies', async (t) => {
  const { admin, clock, of } = cluster();
  of('n1').refuses = () => {
    of('n1').down = true;
    return unsure;
  };
  const [members] = await Promise.all([admin.changeMembers(FEWER), clock.pass(5_000)]);
  t.deepEqual([members.replicas, of('n1').timesAsked, of('n2').timesAsked], [2, 1, 1]);
});

test('an invalid membership change is not retried', async (t) => {
  const { admin, of } = cluster();
  of('n1').refuses = () => invalidArgument('no');
  await t.throwsAsync(admin.changeMembers(FEWER), { message: 'no' });
  t.is(of('n1').timesAsked, 1);
});

for (const [timeoutMs, endMs] of [
  [undefined, 30_000],
  [4_000, 4_000],
] as const) {
  test(`with a timeout of ${timeoutMs ?? 'an hour'}, a membership change that no node accepts fails after ${endMs} ms`, async (t) => {
    const { admin, clock, of } = cluster();
    of('n1').refuses = () => gone;
    let failure: unknown;
    admin.changeMembers(FEWER, { timeoutMs }).catch((error: unknown) => (failure = error));
    await clock.pass(endMs - 1_000);
    t.is(failure, undefined);
    await clock.pass(2_000);
    t.is(failure, gone);
  });
}

test('the outcome of an unconfirmed membership change stays unknown if its retries fail with transient errors', async (t) => {
  const { admin, clock, of } = cluster();
  of('n1').refuses = (time) => (time === 2 ? unsure : gone);
  const [error] = await Promise.all([t.throwsAsync(admin.changeMembers(FEWER)), clock.pass(31_000)]);
  t.is(error, unsure);
});

test('the outcome of an unconfirmed membership change stays unknown if its retry is permanently refused', async (t) => {
  const { admin, clock, of } = cluster();
  of('n1').refuses = (time) => (time === 1 ? unsure : invalidArgument('no'));
  const [error] = await Promise.all([t.throwsAsync(admin.changeMembers(FEWER)), clock.pass(1_000)]);
  t.like(error, { code: 'OUTCOME_UNKNOWN', definite: false });
  t.regex(error.message, /refused: no\./);
  t.is(of('n1').timesAsked, 2);
});

test('closing the admin client ends the wait for a membership change', async (t) => {
  const { admin, clock, of } = cluster();
  of('n1').refuses = () => gone;
  const waiting = t.throwsAsync(admin.changeMembers(FEWER));
  await clock.pass(1_000);
  admin.close();
  await clock.pass(1_000);
  t.is(clock.timers, 0);
  t.like(await waiting, { code: 'ABORTED', definite: false });
});

test('conflicts() merges the write conflicts recorded by all nodes in key order', async (t) => {
  const { admin, of } = cluster();
  of('n1').ledger = ['a', 'b', 'd', 'e', 'g'].map((key) => conflict(key, 'n1'));
  of('n2').ledger = ['a', 'c', 'e', 'f'].map((key) => conflict(key, 'n2'));
  const all = await admin.conflicts();
  t.deepEqual(
    all.conflicts.map(({ key }) => key),
    ['a', 'b', 'c', 'd', 'e', 'f', 'g'],
  );
  t.deepEqual(all.conflicts[0]!.heldBy, ['n1', 'n2']);
  t.deepEqual([all.more, all.missing], [false, []]);
  const some = await admin.conflicts({ limit: 3 });
  t.deepEqual([some.conflicts.length, some.more], [3, true]);
});

test('conflicts() lists the nodes whose conflict records could not be read', async (t) => {
  const { admin, of } = cluster();
  of('n2').down = true;
  of('n1').ledger = [conflict('a', 'n1')];
  const { conflicts, missing } = await admin.conflicts();
  t.deepEqual([conflicts.length, missing], [1, ['n2']]);
});

test('merging two reports of a write conflict keeps the earlier time and prefers the confirmed winning write', async (t) => {
  const sightings = [
    conflict('a', 'n2', { seenAtMs: 9, certain: true }),
    conflict('a', 'n1', { seenAtMs: 4 }),
    conflict('a', 'n3', { seenAtMs: 7 }),
  ];
  const merged = mergedConflicts(
    sightings.map(async function* (one) {
      yield await Promise.resolve(one);
    }),
  );
  const all: ReportedConflict[] = [];
  for await (const one of merged) all.push(one);
  const [only, ...rest] = all;
  t.like(only, { seenAtMs: 4, certain: true, heldBy: ['n1', 'n2', 'n3'] });
  t.is(rest.length, 0);
});

const USER_CHANGES: Record<string, (admin: Admin) => Promise<unknown>> = {
  addUser: (admin) => admin.addUser('ada', {}),
  removeUser: (admin) => admin.removeUser('ada'),
  rotateUser: (admin) => admin.rotateUser('ada'),
  openToAll: (admin) => admin.openToAll(),
};

for (const [name, change] of Object.entries(USER_CHANGES))
  test(`${name} tries the other nodes if one has no quorum`, async (t) => {
    const { admin, clock, of } = cluster();
    of('n1').refuses = () => gone;
    of('n2').refuses = () => late;
    await Promise.all([change(admin), clock.pass(2_000)]);
    t.deepEqual(
      NODES.map(({ id }) => of(id).timesAsked),
      [1, 1, 1],
    );
  });

test('a right is reported as taken away only once every node has confirmed that, and a repeat succeeds', async (t) => {
  const state = fc.constantFrom('up', 'down', 'partitioned');
  const names = fc.constantFrom('removeUser', 'rotateUser', 'addUser');
  await fc.assert(
    fc.property(names, fc.tuple(state, state), async (name, states) => {
      const { admin, clock, of } = cluster();
      const run = async (): Promise<FulcrumError | undefined> => {
        const outcome = USER_CHANGES[name]!(admin).then(
          () => undefined,
          (error: unknown) => error as FulcrumError,
        );
        await clock.pass(6_000);
        return outcome;
      };
      const others = ['n2', 'n3'];
      of('n1').isOpen = name === 'addUser';
      for (const [at, id] of others.entries())
        Object.assign(of(id), { down: states[at] === 'down', hasMajority: states[at] === 'up' });
      const error = await run();
      t.deepEqual(
        error?.missing ?? [],
        others.filter((_, at) => states[at] !== 'up'),
      );
      if (error === undefined) return;
      t.is(of('n1').timesAsked, name === 'addUser' ? 0 : 1);
      t.is(error.token, name === 'rotateUser' ? 'token of n1' : undefined);
      t.notRegex(inspect(error), /token of n1/);
      for (const id of others) Object.assign(of(id), { down: false, hasMajority: true });
      if (name === 'removeUser') of('n1').refuses = () => invalidArgument('there is no user');
      t.is(await run(), undefined);
    }),
    { numRuns: 20 },
  );
});

test('an administrator can revoke its own token', async (t) => {
  const { admin, of } = cluster();
  const refusal = new FulcrumError({ code: 'UNAUTHENTICATED', message: 'no', definite: true, retryable: false });
  for (const { id } of NODES) of(id).usersError = refusal;
  t.is(await admin.rotateUser('ada'), 'token of n1');
});

test('removing root, or any name from an open cluster, fails', async (t) => {
  const { admin, of } = cluster();
  of('n1').refuses = () => invalidArgument('there is no user');
  await t.throwsAsync(admin.removeUser('root'), { code: 'INVALID_ARGUMENT' });
  of('n1').isOpen = true;
  await t.throwsAsync(admin.removeUser('ada'), { code: 'INVALID_ARGUMENT' });
});

test('a user change that is invalid or may have been applied is not retried', async (t) => {
  for (const error of [invalidArgument('no'), unsure]) {
    const { admin, of } = cluster();
    of('n1').refuses = () => error;
    await t.throwsAsync(admin.rotateUser('ada'), { is: error });
  }
});

test('a user change fails once no node has had a quorum for 5 s', async (t) => {
  const { admin, clock, of } = cluster();
  for (const { id } of NODES) of(id).refuses = () => gone;
  let failure: unknown;
  admin.removeUser('ada').catch((error: unknown) => (failure = error));
  await clock.pass(4_500);
  t.is(failure, undefined);
  await clock.pass(1_000);
  t.is(failure, gone);
});

test('closing the admin client ends the retries of a user change', async (t) => {
  const { admin, clock, of } = cluster();
  of('n1').refuses = () => gone;
  const failed = t.throwsAsync(admin.removeUser('ada'), { is: gone });
  await clock.pass(10);
  admin.close();
  await Promise.all([failed, clock.pass(1_000)]);
  t.is(of('n2').timesAsked, 0);
});
