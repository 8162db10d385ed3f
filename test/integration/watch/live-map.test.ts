/** Tests live maps against a real node: access rights, and the exit of the process. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import test from 'ava';
import { recordHistory } from '../../../chaos/index.js';
import { startCluster, type LocalCluster } from '../../../cluster/index.js';
import { connect } from '../../../src/index.js';
import { openFlags } from '../../client/watch/live-map-source.js';
import { until } from '../../until.js';

let cluster: LocalCluster;

test.before(async () => {
  cluster = await startCluster({ nodes: 1 });
  await (
    await cluster.connect()
  ).putMany([
    { key: 'flag/a', value: 1 },
    { key: 'flag/b', value: 2 },
  ]);
});
test.after.always(() => cluster.stop());

test.serial('a live map works on a client whose history is recorded', async (t) => {
  await using flags = await openFlags(recordHistory(await cluster.connect()));
  t.deepEqual(Object.fromEntries(flags), { a: 1, b: 2 });
});

test.serial('a live map holds only readable keys, and is emptied when its user is removed', async (t) => {
  const admin = await cluster.admin();
  const nodes = cluster.addresses;
  await using outsider = await connect({ nodes, token: await admin.addUser('eve', { read: ['other/'] }) });
  await t.throwsAsync(openFlags(outsider), { code: 'PERMISSION_DENIED' });
  await using ada = await connect({ nodes, token: await admin.addUser('ada', { read: ['flag/a'] }) });
  await using flags = await openFlags(ada);
  t.deepEqual([...flags], [['a', 1]]);
  await admin.removeUser('ada');
  await until(() => flags.size === 0);
  t.like(flags, { isBehind: true, error: { code: 'UNAUTHENTICATED' } });
});

test.serial('closing the client leaves no timer of a live map, even one that waits to retry', async (t) => {
  const token = await (await cluster.admin()).addUser('bob', { read: ['flag/'] });
  const program = `
    import { connect } from ${JSON.stringify(import.meta.resolve('../../../src/index.js'))};
    import { openFlags } from ${JSON.stringify(import.meta.resolve('../../client/watch/live-map-source.js'))};
    const db = await connect(JSON.parse(process.env.CONNECT_OPTIONS));
    await openFlags(db);
    let watcher;
    const watch = (options) => (watcher = db.watch({ ...options, prefix: 'flag/' }));
    const retrying = await openFlags(db, {}, { watch });
    await watcher.return();
    while (!retrying.isBehind) await new Promise(setImmediate);
    await db.close();
    console.log(process.getActiveResourcesInfo().filter((kind) => kind === 'Timeout').length);`;
  const env = { ...process.env, CONNECT_OPTIONS: JSON.stringify({ nodes: cluster.addresses, token }) };
  const output = await promisify(execFile)(process.execPath, ['--input-type=module', '-e', program], { env });
  t.deepEqual({ ...output }, { stdout: '0\n', stderr: '' });
});
