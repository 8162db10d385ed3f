import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import test, { type ExecutionContext } from 'ava';
import type { LocalCluster } from '../../../cluster/index.js';
import { waitFor } from '../../../cluster/processes/wait.js';
import { connect, type Client, type Resolution } from '../../../src/index.js';
import { clientOf, sharedCluster } from '../shared-cluster.js';
import { untilAnswered } from './client-helpers.js';

const WRITER = fileURLToPath(new URL('./resolve-writer.js', import.meta.url));

interface Lost {
  readonly version?: string;
  readonly code?: string;
  readonly definite?: boolean;
  readonly operation?: string;
}

/** Runs a put in a child process while the given nodes are paused, kills the child and returns its report. */
async function putThenDie(
  cluster: LocalCluster,
  args: readonly string[],
  whilePaused: readonly string[],
): Promise<Lost> {
  const timeoutMs = whilePaused.length > 0 ? 1_500 : 30_000;
  const child = spawn(process.execPath, [WRITER, cluster.addresses.join(','), String(timeoutMs), ...args], {
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  try {
    const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
    await lines.next();
    for (const id of whilePaused) await cluster.pause(id);
    child.stdin.write('go\n');
    return JSON.parse((await lines.next()).value as string) as Lost;
  } finally {
    const gone = new Promise((resolve) => child.once('exit', resolve));
    child.kill('SIGKILL');
    await gone;
    for (const id of whilePaused) await cluster.resume(id);
  }
}

const resolved = (client: Client, key: string, operation: string): Promise<Resolution> =>
  untilAnswered(() => client.resolve(key, operation, { timeoutMs: 10_000 }));

test.serial('resolve returns a stable outcome for the writes of a killed client process', async (t) => {
  const cluster = await sharedCluster({ policy: 'PC/EC' });
  const client = await clientOf(t, cluster, { timeoutMs: 30_000 });
  const [all, majority] = [
    ['n1', 'n2', 'n3'],
    ['n2', 'n3'],
  ];
  const cases = [
    ['', all],
    ['order-1', all],
    ['', majority],
    ['order-2', majority],
  ] as const;
  for (const [index, [opId, paused]] of cases.entries()) {
    const key = `order/${index}`;
    // Without a majority the put cannot be acknowledged, but it may complete after they resume.
    const lost = await putThenDie(cluster, [key, 'paid', 'QUORUM', opId], paused);
    if (lost.definite === true || lost.operation === undefined) {
      t.is(paused, majority, 'only a running node can report that the put was not applied');
      t.true(lost.definite, JSON.stringify(lost));
      t.false((await untilAnswered(() => client.get(key))).found);
      continue;
    }
    if (opId !== '') t.is(lost.operation, opId);
    const first = await resolved(client, key, lost.operation);
    const { value, version } = await untilAnswered(() => client.get(key));
    if (first.outcome === 'applied') t.deepEqual([value, version], ['paid', first.version]);
    else t.deepEqual([first.outcome, value], ['notApplied', undefined], key);
    await client.put(key, 'later');
    const again = await resolved(await connectTo(t, cluster, 'n3'), key, lost.operation);
    t.deepEqual([again.outcome, again.version], [first.outcome, first.version]);
    t.is((await untilAnswered(() => client.get(key))).value, 'later');
  }
});

test.serial('resolve confirms a write from another process by its idempotency key', async (t) => {
  const cluster = await sharedCluster({ policy: 'PC/EC' });
  const client = await clientOf(t, cluster, { timeoutMs: 30_000 });
  const { version } = await putThenDie(cluster, ['k', 'v', 'QUORUM', 'named'], []);
  t.like(await resolved(client, 'k', 'named'), { outcome: 'applied', version });
  t.is((await resolved(client, 'k', 'never')).outcome, 'notApplied');
  const refused = await t.throwsAsync(client.put('k', 'w', { opId: 'never' }));
  t.regex(refused.message, /resolved as not applied/);
  t.is((await client.get('k')).value, 'v');
});

test.serial('PA/EL: an unacknowledged write at ONE is resolved once all replicas are reachable', async (t) => {
  const cluster = await sharedCluster({ policy: 'PA/EL' });
  const client = await clientOf(t, cluster, { timeoutMs: 30_000 });
  const lost = await putThenDie(cluster, ['k', 'v', 'ONE'], ['n1', 'n2', 'n3']);
  t.like(lost, { code: 'OUTCOME_UNKNOWN', definite: false });
  // The write's outcome stays unknown until every replica of the key is reachable again.
  const resolution = await waitFor(async () => {
    const latest = await resolved(client, 'k', lost.operation!);
    return latest.outcome === 'unknown' ? undefined : latest;
  }, 60_000);
  const read = await untilAnswered(() => client.get('k', { level: 'ALL', timeoutMs: 10_000 }));
  t.like(resolution, read.found ? { outcome: 'applied', version: read.version } : { outcome: 'notApplied' });
  t.is(read.value, read.found ? 'v' : undefined);
});

async function connectTo(t: ExecutionContext, cluster: LocalCluster, id: string): Promise<Client> {
  const node = cluster.nodes.find((one) => one.id === id)!;
  const client = await connect({ nodes: [node.address] });
  t.teardown(() => client.close());
  return client;
}
