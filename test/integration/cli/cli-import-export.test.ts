import { readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import test from 'ava';
import { startCluster } from '../../../cluster/index.js';
import { matchesTtl } from '../expiry-time.js';
import { clientOf, sharedCluster } from '../shared-cluster.js';
import { words } from './data-set.js';
import { RunningCli, workFolder, type Finished } from './run-cli.js';

test('a real data set is the same after import and export, sorted by key, with the rate printed', async (t) => {
  t.timeout(300_000);
  await using cluster = await startCluster({ nodes: 1 });
  const folder = await workFolder(t);
  const lines = (await words()).map((word, index) => JSON.stringify({ key: word, value: index }));
  await writeFile(join(folder, 'words.ndjson'), `${lines.join('\n')}\n`);
  const nodes = ['--nodes', cluster.addresses.join(',')];

  const imported = await new RunningCli(folder, ['import', 'words.ndjson', ...nodes]).finished;
  t.is(imported.code, 0, imported.err);
  t.regex(
    imported.out,
    new RegExp(`^imported ${lines.length.toLocaleString('en-US')} in .* s, [0-9,]+ per second$`, 'm'),
  );
  t.log(imported.out.trim());
  const exported = await new RunningCli(folder, ['export', 'out.ndjson', ...nodes, '--json']).finished;
  t.is(exported.code, 0, exported.err);
  t.log(exported.out.trim());
  t.is((JSON.parse(exported.out) as { exported: number }).exported, lines.length);

  const found = (await readFile(join(folder, 'out.ndjson'), 'utf8')).trimEnd().split('\n');
  const byKey = (a: string, b: string): number => Buffer.compare(Buffer.from(keyOf(a)), Buffer.from(keyOf(b)));
  t.true(found.every((line, index) => index === 0 || byKey(found[index - 1]!, line) < 0));
  t.is(found.join('\n'), [...lines].sort(byKey).join('\n'));
});

test.serial('a key keeps its expiry time through export and import, and --dry-run stores nothing', async (t) => {
  t.timeout(120_000);
  const cluster = await sharedCluster({ nodes: 1 });
  const folder = await workFolder(t);
  const run = (...args: string[]): Promise<Finished> =>
    new RunningCli(folder, [...args, '--cluster', cluster.file]).finished;
  const db = await clientOf(t, cluster);
  const startedMs = Date.now();
  await db.put('session', 'ada', { ttlMs: 3_600_000 });
  const { expiresAtMs } = await db.get('session');
  const exported = await run('export', 'out.ndjson');
  t.is(exported.code, 0);
  t.notRegex(exported.err, /NDJSON/);
  t.regex((await run('export', 'out.csv')).err, /writes uncompressed NDJSON.*\.csv/);
  await db.delete('session');
  t.like(JSON.parse((await run('import', 'out.ndjson', '--dry-run', '--json')).out), {
    imported: 1,
    sample: [{ key: 'session', value: 'ada', expiresAtMs }],
  });
  t.false((await db.get('session')).found);
  const imported = await run('import', 'out.ndjson');
  t.is(imported.code, 0);
  t.regex(imported.out, /^read 1 record: 1 key stored, 0 replaced by a later record, 0 skipped$/m);
  t.true(matchesTtl((await db.get('session')).expiresAtMs, 3_600_000, startedMs));
});

test.serial('an export holds whole transactions, and tells a user who may not track them of --no-atomic', async (t) => {
  t.timeout(180_000);
  const cluster = await sharedCluster({ nodes: 1 });
  const folder = await workFolder(t);
  const run = (...args: string[]): Promise<Finished> =>
    new RunningCli(folder, [...args, '--cluster', cluster.file]).finished;
  const { token } = JSON.parse((await run('user', 'add', 'ada', '--read', 'z/', '--json')).out) as { token: string };
  const env = { FULCRUM_URL: `fulcrum://${token}@${cluster.addresses[0]!}` };
  const asAda = (...args: string[]): Promise<Finished> =>
    new RunningCli(folder, ['export', ...args], undefined, env).finished;
  const db = await clientOf(t, cluster, { timeoutMs: 30_000 });
  await db.putMany(Array.from({ length: 1_500 }, (_, index) => ({ key: `m/${index}`, value: new Date(index) })));
  await db.put('z/', Buffer.from('bytes'), { ttlMs: 3_600_000 });
  const visible = await asAda('-');
  t.is(keyOf(visible.out), 'z/', 'without transactions, the permission is not needed');
  const scanned = (await run('export', '-')).out;

  // Each transaction moves a pair of keys, one at each end of the key order.
  const move = (to: number) =>
    db
      .atomic()
      .delete(`a/${to - 1}`)
      .delete(`y/${to - 1}`)
      .put(`a/${to}`, to)
      .put(`y/${to}`, to)
      .commit({ opId: `move-${to}` });
  await move(0);
  const exporting = new RunningCli(folder, ['export', '-', '--cluster', cluster.file]);
  for (let to = 1; exporting.child.exitCode === null; to += 1) await move(to);
  const { code, out, err } = await exporting.finished;
  t.is(code, 0, err);
  const { value: last } = JSON.parse(out.slice(0, out.indexOf('\n'))) as { value: number };
  const lineOf = (prefix: string): string => `{"key":"${prefix}/${last}","value":${last}}\n`;
  t.true(out === lineOf('a') + scanned.replace(visible.out, lineOf('y') + visible.out));

  const refused = await asAda('refused.ndjson');
  t.regex(refused.err, /PERMISSION_DENIED.*--no-atomic/s);
  t.deepEqual(await readdir(folder), []);
  t.like(await asAda('-', '--no-atomic'), { code: 0, out: visible.out });
});

function keyOf(line: string): string {
  return (JSON.parse(line) as { key: string }).key;
}
