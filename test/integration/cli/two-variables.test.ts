/** FULCRUM_URL and FULCRUM_CLUSTER are both set. */
import test from 'ava';
import { startCluster } from '../../../cluster/index.js';
import { connect, connectAdmin, watchCluster } from '../../../src/index.js';
import { RunningCli, workFolder } from './run-cli.js';

test('two variables are refused unless they name one cluster, or an option decides', async (t) => {
  await using cluster = await startCluster({ nodes: 1 });
  const [folder, address] = [await workFolder(t), cluster.addresses[0]!];
  const run = (...args: readonly string[]) =>
    new RunningCli(folder, args, undefined, { FULCRUM_CLUSTER: process.env['FULCRUM_CLUSTER'] }).finished;
  t.teardown(() => {
    delete process.env['FULCRUM_URL'];
    delete process.env['FULCRUM_CLUSTER'];
  });

  for (const [url, file] of [
    [`fulcrum://${address}`, 'missing'],
    ['cassandra://127.0.0.1:1/shop', cluster.file],
    [`fulcrum://${address},127.0.0.1:1`, cluster.file],
  ]) {
    Object.assign(process.env, { FULCRUM_URL: url, FULCRUM_CLUSTER: file });
    for (const open of [connect, connectAdmin, watchCluster])
      await t.throwsAsync(open(), { code: 'INVALID_ARGUMENT', message: /FULCRUM_URL.*FULCRUM_CLUSTER/ });
    const { code, err } = await run('put', 'key', 'refused');
    t.is(code, 2);
    t.regex(err, /FULCRUM_URL.*FULCRUM_CLUSTER/);
  }
  await using chosen = await connect({ cluster: cluster.file });
  t.false((await chosen.get('key')).found);
  t.like(await run('put', 'key', 'flag', '--nodes', address), { code: 0 });

  process.env['FULCRUM_URL'] = `fulcrum://${address}`;
  const { code, err } = await run('put', 'key', 'same');
  t.is(code, 0);
  t.notRegex(err, /FULCRUM_URL/);
  await using db = await connect();
  t.is((await db.get('key')).value, 'same');
});
