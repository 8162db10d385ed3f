/** How commands select a cluster, and how they report credentials that the cluster rejects. */
import { cp } from 'node:fs/promises';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { startCluster } from '../../../cluster/index.js';
import type { ProcessStatus } from '../../../src/bin/cluster/node-status.js';
import { connect } from '../../../src/index.js';
import { RunningCli, workFolder } from './run-cli.js';

let cluster: Awaited<ReturnType<typeof startCluster>>;
const urls = { admin: '', reader: '', unknown: '' };

test.before(async (t) => {
  t.timeout(180_000);
  cluster = await startCluster({ nodes: 1 });
  await (await cluster.connect()).put('key', 'value');
  const admin = await cluster.admin();
  const urlOf = (token: string): string => `fulcrum://${token}@${cluster.addresses[0]}`;
  urls.admin = urlOf(await admin.addUser('admin', { admin: [''] }));
  urls.reader = urlOf(await admin.addUser('reader', { read: [''] }));
  urls.unknown = urlOf('unknown:secret');
});
test.after.always(() => cluster.stop());

async function run(t: ExecutionContext, env: NodeJS.ProcessEnv, ...args: string[]) {
  t.timeout(180_000);
  return new RunningCli(await workFolder(t), args, undefined, env).finished;
}

const DENIED = [
  [
    'reader',
    'PERMISSION_DENIED',
    [
      'backup saved',
      'status',
      'top',
      'members',
      'conflicts',
      'scrub',
      'policy',
      'zones',
      'replicas 1',
      'remove n1',
      'user list',
      'del key',
    ],
  ],
  ['unknown', 'UNAUTHENTICATED', ['backup saved', 'status', 'top --once', 'watch', 'export -']],
] as const;

for (const [user, code, commands] of DENIED) {
  for (const command of commands) {
    test.serial(`${command} reports ${code}, not an outage`, async (t) => {
      const result = await run(t, { FULCRUM_URL: urls[user] }, ...command.split(' '));
      t.regex(result.err, new RegExp(`error ${code}:`));
      t.is(result.code, 3);
    });
  }
}

test.serial('status reports the same through a connection string as through the cluster file', async (t) => {
  const status = async (env: NodeJS.ProcessEnv): Promise<object> => {
    const { code, out } = await run(t, env, 'status', '--json');
    t.is(code, 0, out);
    const { nodes, ...rest } = JSON.parse(out) as { nodes: ProcessStatus[] };
    const steady = ({ repair, scrub, disk, ...node }: ProcessStatus): object => ({
      ...node,
      pid: null,
      repair: repair?.hints,
      scrub: { ...scrub, ageMs: typeof scrub?.ageMs },
      disk: { ...disk, freeBytes: typeof disk?.freeBytes, reserveBytes: typeof disk?.reserveBytes },
    });
    return { ...rest, file: null, nodes: nodes.map(steady) };
  };
  t.deepEqual(await status({ FULCRUM_URL: urls.admin }), await status({ FULCRUM_CLUSTER: cluster.file }));
});

test.serial('status --nodes finds the other nodes, and reports one that is down', async (t) => {
  t.timeout(180_000);
  await using three = await startCluster({ nodes: 3 });
  await three.kill('n3');
  const { code, out } = await run(t, {}, 'status', '--nodes', three.addresses[0]!);
  t.regex(out, /n1 +ready.*n2 +ready.*n3 +down/s);
  t.is(code, 1);
});

test.serial('status prefers .fulcrum to FULCRUM_URL, with a warning', async (t) => {
  const folder = await workFolder(t);
  await cp(cluster.file, join(folder, '.fulcrum', 'cluster.json'));
  const { code, err } = await new RunningCli(folder, ['status'], undefined, { FULCRUM_URL: urls.unknown }).finished;
  t.regex(err, /ignores FULCRUM_URL/);
  t.is(code, 0);
});

test.serial('add and replace check their TLS flags before they touch a node', async (t) => {
  for (const command of [['add'], ['replace', 'n1']])
    t.regex((await run(t, {}, ...command, '--cluster', cluster.file, '--tls-ca', 'ca.pem')).err, /TLS requires/);
  t.is((await run(t, {}, 'status', '--cluster', cluster.file)).out.match(/^ *n\d/gm)?.length, 1);
});

test.serial('copy --to reports an outcome for every key', async (t) => {
  await using source = await startCluster({ nodes: 1 });
  const db = await source.connect();
  for (const key of ['key', 'new']) await db.put(key, 'value');
  const { out } = await run(t, {}, 'copy', '--cluster', source.file, '--to', urls.admin, '--json');
  t.like(JSON.parse(out), { read: 2, copied: 2, replaced: 1, deleted: 0, superseded: 0 });
});

test.serial('users share idempotency keys, and field order is part of the payload', async (t) => {
  const root = await cluster.connect();
  const other = await connect(urls.admin);
  t.teardown(() => other.close());
  await root.put('order', { a: 1, b: 2 }, { opId: 'order-1' });
  await t.throwsAsync(root.put('order', { b: 2, a: 1 }, { opId: 'order-1' }), { code: 'OP_MISMATCH' });
  await t.throwsAsync(other.put('invoice', 1, { opId: 'order-1' }), { code: 'OP_MISMATCH' });
});
