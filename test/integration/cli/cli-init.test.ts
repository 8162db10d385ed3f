import { execFileSync } from 'node:child_process';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import test from 'ava';
import { readClusterFile } from '../../../src/adapters/cluster-file/cluster-file.js';
import { randomFreePorts } from '../../../cluster/processes/ports.js';
import { cliIn, RunningCli, workFolder } from './run-cli.js';

test('init writes a cluster file, prints the next steps and never overwrites a file', async (t) => {
  const folder = await workFolder(t);
  const run = cliIn(folder);
  const written = await run('init', 'db1', 'db2:7411', '10.0.0.3', '10.0.0.3', '::1', '--name', 'shop');
  t.is(written.code, 0, written.err);
  t.regex(written.out, /wrote cluster\.json: cluster shop of 5 nodes, 3 replicas and policy PC\/EC/);
  t.regex(written.out, /db2:7411 +npx fulcrum node --config cluster\.json --id n2\n/);
  const { topology } = (await readClusterFile(join(folder, 'cluster.json')))!;
  t.deepEqual(
    topology.nodes.map(({ address, http, listen }) => [address, http, listen]),
    [
      ['db1:7401', 'db1:7501', '::'],
      ['db2:7411', 'db2:7511', '::'],
      ['10.0.0.3:7401', '10.0.0.3:7501', undefined],
      ['10.0.0.3:7402', '10.0.0.3:7502', undefined],
      ['[::1]:7401', '[::1]:7501', undefined],
    ],
  );
  const text = await readFile(join(folder, 'cluster.json'), 'utf8');
  const again = await run('init', 'db1', '--json');
  t.is(again.code, 2);
  t.regex(again.out, /cluster\.json already exists/);
  t.is(await readFile(join(folder, 'cluster.json'), 'utf8'), text);
  const wrong = await run('init', 'http://db1', '--file', 'other.json');
  t.is(wrong.code, 2);
  t.regex(wrong.err, /"http:\/\/db1" is not a valid host/);
});

test('init points $schema at the installed schema, also from a subfolder', async (t) => {
  const folder = await workFolder(t);
  const schema = 'node_modules/fulcrum-kv/cluster.schema.json';
  await mkdir(join(folder, 'node_modules/fulcrum-kv'), { recursive: true });
  await writeFile(join(folder, schema), '{}');
  for (const [file, prefix] of Object.entries({ 'cluster.json': './', 'config/cluster.json': '../' })) {
    t.is((await cliIn(folder)('init', 'db1', '--file', file)).code, 0);
    t.like(JSON.parse(await readFile(join(folder, file), 'utf8')), { $schema: prefix + schema });
  }
});

test('up starts a local cluster from a file written by init, and Git stages no secret or data', async (t) => {
  t.timeout(120_000);
  const folder = await workFolder(t);
  const run = cliIn(folder);
  const { out } = await run('init', 'localhost', '--file', '.fulcrum/cluster.json', '--json');
  const { cluster } = JSON.parse(out) as { cluster: { name: string } };
  const up = await run('up', '--detach', '--json');
  t.is(up.code, 0, up.err);
  t.is((JSON.parse(up.out) as { name: string }).name, cluster.name);
  t.is((await run('put', 'greeting', 'hello')).code, 0);

  await writeFile(join(folder, '.gitignore'), '*.bak');
  await writeFile(join(folder, 'notes.bak'), '');
  t.is((await run('init', 'localhost')).code, 0);
  t.is((await run('certs', 'create', '--cluster', 'cluster.json')).code, 0);
  await writeFile(join(folder, 'certs/ada.token'), '');
  const git = (...args: string[]): string =>
    execFileSync('git', ['-c', 'core.excludesFile=', ...args], { cwd: folder, encoding: 'utf8', stdio: 'pipe' });
  git('init');
  git('add', '.');
  const staged = git('ls-files').trim().split('\n');
  t.deepEqual(
    staged.filter((file) => !/(\.gitignore|\.pem|\.members\.json)$/.test(file)),
    ['.fulcrum/cluster.json', 'cluster.json'],
  );
});

test('a node binds to its listen address instead of its public address', async (t) => {
  t.timeout(120_000);
  const folder = await workFolder(t);
  const [grpc, http] = await randomFreePorts(2);
  const node = { id: 'n1', address: `127.0.0.2:${grpc}`, http: `127.0.0.2:${http}`, listen: '127.0.0.1' };
  await writeFile(join(folder, 'cluster.json'), JSON.stringify({ name: 'moved', nodes: [node] }));
  const running = new RunningCli(folder, ['node', '--config', 'cluster.json', '--id', 'n1']);
  t.teardown(async () => {
    running.child.kill();
    await running.finished;
  });
  await running.waitForOutput(/The node listens/);
  t.like(await (await fetch(`http://127.0.0.1:${http}/healthz`)).json(), { cluster: 'moved', node: 'n1' });
  const put = await cliIn(folder)('put', 'k', 'v', '--nodes', `127.0.0.1:${grpc}`);
  t.is(put.code, 0, put.err);
});
