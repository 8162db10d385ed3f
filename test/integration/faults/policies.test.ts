import test, { type ExecutionContext } from 'ava';
import { type ChaosCluster } from '../../../chaos/index.js';
import { Ring } from '../../../src/core/placement/ring.js';
import type { Client, FulcrumError, Policy } from '../../../src/index.js';
import { refusal, connectToNode, untilAnswered, untilMissing } from '../calls/client-helpers.js';
import { sharedChaosCluster } from '../shared-cluster.js';
import { until } from '../../until.js';
import { assertLedgerIsComplete } from './conflict-ledger.js';
import { assertDivergenceWarning } from './divergence-warning.js';
import { assertLastWriteWins } from './write-order.js';

const N1_ALONE = 'n1 | n2 n3';

interface Sides {
  readonly cluster: ChaosCluster;
  /** One client for each side of a partition: `minority` connects only to n1, and `majority` only to n2. */
  readonly minority: Client;
  readonly majority: Client;
}

async function start(t: ExecutionContext, policy: Policy): Promise<Sides> {
  const cluster = await sharedChaosCluster({ policy });
  const [n1, n2] = cluster.addresses;
  return { cluster, minority: await connectToNode(t, n1!), majority: await connectToNode(t, n2!) };
}

/** Retries until the call fails definitely as UNAVAILABLE. Detecting a partition takes a second or two. */
async function untilRefused(call: () => Promise<unknown>): Promise<FulcrumError> {
  let outcome: FulcrumError | undefined;
  await until(async () => {
    outcome = await call().then(
      () => undefined,
      (error: unknown) => error as FulcrumError,
    );
    return outcome?.code === 'UNAVAILABLE' && outcome.definite && outcome.missing !== undefined;
  });
  return outcome!;
}

async function agree(t: ExecutionContext, { cluster }: Sides, key: string): Promise<unknown> {
  const clients = await Promise.all(cluster.addresses.map((address) => connectToNode(t, address)));
  let value: unknown;
  await until(async () => {
    const read = clients.map((client) => untilAnswered(() => client.get(key, { level: 'ONE' })));
    const versions = new Set((await Promise.all(read)).map(({ version }) => version));
    ({ value } = await read[0]!);
    return versions.size === 1;
  });
  return value;
}

const refusesInMinority = test.macro({
  title: (_, policy: Policy) =>
    `${policy}: in full and one-way partitions the minority rejects calls and the majority serves them`,
  async exec(t, policy: Policy) {
    const sides = await start(t, policy);
    const cuts = [N1_ALONE, 'n2 n3 > n1', 'n1 > n2 n3'];
    for (const cut of cuts) await minorityRefuses(t, sides, policy, cut);
    // Convergence takes an anti-entropy period, so the keys of all cuts share one wait.
    for (const cut of cuts) t.is(await agree(t, sides, `key of ${cut}`), 'after', cut);
    // Low-latency (EL) policies write without reading the previous version, so even sequential writes may be listed as
    // possible conflicts.
    const { conflicts } = await sides.cluster.conflicts();
    t.deepEqual(
      conflicts.filter(({ certain }) => certain),
      [],
    );
  },
});

async function minorityRefuses(t: ExecutionContext, sides: Sides, policy: Policy, cut: string): Promise<void> {
  const { cluster, minority, majority } = sides;
  const key = `key of ${cut}`;
  await untilAnswered(() => minority.put(key, 'before', { level: 'ALL' }));
  await cluster.partition(cut);
  // Probe with another key, because a write sent before the partition is detected may be applied.
  const refused = await untilRefused(() => minority.put('warm', 'up'));
  t.deepEqual([...refused.missing!].sort(), ['n2', 'n3'], cut);
  t.is(refused.received, 1, cut);
  for (const level of ['ONE', 'QUORUM', 'ALL'] as const) {
    for (const call of [() => minority.get(key, { level }), () => minority.put(key, 'lost', { level })]) {
      t.like(await refusal(call()), { code: 'UNAVAILABLE', definite: true, received: 1 }, `${cut}, ${level}`);
    }
  }
  const stale = await minority.get(key, { allowStale: true });
  t.deepEqual([stale.value, stale.receipt.guarantee], ['before', 'eventual'], cut);

  const written = await untilAnswered(() => majority.put(key, 'after', { level: 'QUORUM' }));
  t.is(written.receipt.guarantee, policy === 'PC/EC' ? 'linearizable' : 'quorum', cut);
  t.is((await untilAnswered(() => majority.get(key, { level: 'QUORUM' }))).value, 'after', cut);
  await cluster.heal();
}

const servesBothSides = test.macro({
  title: (_, policy: Policy) =>
    `${policy}: both sides of a partition serve calls with accurate receipts and converge afterwards`,
  async exec(t, policy: Policy) {
    const sides = await start(t, policy);
    const { cluster, minority, majority } = sides;
    await untilAnswered(() => minority.put('key', 'before', { level: 'ALL' }));
    await cluster.partition(N1_ALONE);
    await untilMissing(2, () => minority.put('warm', 'up', { level: 'QUORUM' }));
    const write = await minority.put('key', 'alone', { level: 'QUORUM' });
    t.like(write.receipt, { policy, degraded: true, guarantee: 'eventual', acks: 1, hinted: 0, rounds: 0 });
    t.deepEqual([...write.receipt.missing].sort(), ['n2', 'n3']);
    const read = await minority.get('key', { level: 'QUORUM' });
    t.is(read.value, 'alone');
    t.like(read.receipt, { degraded: true, guarantee: 'eventual' });
    for (const call of [
      minority.compareAndSet('key', 'mine', { expect: write.version }),
      minority.create('new', 'mine'),
      minority.put('key', 'named', { opId: 'a name', level: 'QUORUM' }),
    ]) {
      const error = await refusal(call);
      t.like(error, { code: 'UNAVAILABLE', definite: true }, error.message);
      t.regex(
        error.message,
        /(conditional write|this write|idempotency key) needs 2 replicas of this key and 1 can be reached/,
      );
    }
    const other = await untilAnswered(() => majority.put('key', 'together', { level: 'QUORUM' }));
    t.like(other.receipt, { degraded: false, guarantee: policy === 'PA/EC' ? 'linearizable' : 'quorum' });
    t.deepEqual([...other.receipt.missing], ['n1']);
    await cluster.heal();
    t.true(['alone', 'together'].includes(String(await agree(t, sides, 'key'))));
    await goesOnWithOnePausedAndTwoKilled(t, sides);
  },
});

async function goesOnWithOnePausedAndTwoKilled(t: ExecutionContext, { cluster, minority }: Sides): Promise<void> {
  await cluster.pause('n3');
  await until(async () => {
    const { receipt } = await untilAnswered(() => minority.put('key', 'one paused', { level: 'QUORUM' }));
    if (receipt.missing.join() !== 'n3') return false;
    // n3 was already marked down when the request started, so the coordinator did not wait for it.
    t.like(receipt, { acks: 2, degraded: false });
    return true;
  });
  await cluster.kill('n3');
  await cluster.kill('n2');
  await untilMissing(2, () => minority.put('key', 'alone', { level: 'QUORUM' }));
  t.is((await minority.get('key', { level: 'QUORUM' })).value, 'alone');
}

const listsConflicts = test.macro({
  title: (_, policy: Policy) =>
    `${policy}: each write acknowledged in a partition survives, is superseded or is in the conflict ledger`,
  exec: async (t, policy: Policy) => assertLedgerIsComplete(t, await sharedChaosCluster({ policy })),
});

const warnsOfDivergence = test.macro({
  title: (_, policy: Policy, warns: boolean) =>
    `${policy}: mayDiverge is ${warns} while a replica is unreachable, and false afterwards`,
  exec: async (t, policy: Policy, warns: boolean) =>
    assertDivergenceWarning(t, await sharedChaosCluster({ policy }), warns),
});

// The tests of one policy are adjacent, because they share a cluster.
test.serial(refusesInMinority, 'PC/EC');
test.serial(warnsOfDivergence, 'PC/EC', false);

test.serial(refusesInMinority, 'PC/EL');

test.serial(listsConflicts, 'PA/EL');
test.serial(servesBothSides, 'PA/EL');

test.serial(listsConflicts, 'PA/EC');
test.serial(warnsOfDivergence, 'PA/EC', true);
test.serial('PA/EC: the last write wins after a partition, whichever side made it', async (t) =>
  assertLastWriteWins(t, await sharedChaosCluster({ policy: 'PA/EC' })),
);
test.serial(servesBothSides, 'PA/EC');

test.serial('PA/EC: fallback nodes store hints and hand them off when the home replicas return', async (t) => {
  const cluster = await sharedChaosCluster({ policy: 'PA/EC', nodes: 5 });
  const ids = cluster.nodes.map(({ id }) => id);
  const ring = new Ring({ nodes: ids, replicas: 3 });
  const replicas = ring.replicasOf('key');
  const [first, ...gone] = replicas as [string, string, string];
  const client = await connectToNode(t, cluster.nodes.find(({ id }) => id === first)!.address);
  await untilAnswered(() => client.put('key', 'before', { level: 'ALL' }));
  for (const id of gone) await cluster.kill(id);
  await until(async () => {
    const { receipt } = await untilAnswered(() => client.put('key', 'hinted', { level: 'QUORUM' }));
    if (receipt.hinted < 2) return false;
    t.like(receipt, { degraded: true, guarantee: 'eventual', acks: 1, durableCopies: 1, required: 2 });
    t.deepEqual([...receipt.missing].sort(), [...gone].sort());
    return true;
  });
  const admin = await cluster.admin();
  const kept = async (): Promise<number> => {
    const nodes = await untilAnswered(() => admin.status());
    return nodes.flatMap(({ report }) => report?.peers ?? []).reduce((sum, { hints }) => sum + hints, 0);
  };
  t.true((await kept()) >= 2);
  for (const id of gone) await cluster.restart(id);
  await until(async () => (await kept()) === 0);
  for (const id of gone) {
    const one = await connectToNode(t, cluster.nodes.find((node) => node.id === id)!.address);
    await until(async () => (await untilAnswered(() => one.get('key', { level: 'ONE' }))).value === 'hinted');
  }
  t.pass();
});
