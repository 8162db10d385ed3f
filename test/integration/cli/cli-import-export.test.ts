import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import test from 'ava';
import { startCluster } from '../../../cluster/index.js';
import { matchesTtl } from '../expiry-time.js';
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

test('a key keeps its expiry time through export and import, and --dry-run stores nothing', async (t) => {
  t.timeout(120_000);
  await using cluster = await startCluster({ nodes: 1 });
  const folder = await workFolder(t);
  const run = (...args: string[]): Promise<Finished> =>
    new RunningCli(folder, [...args, '--cluster', cluster.file]).finished;
  const db = await cluster.connect();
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

function keyOf(line: string): string {
  return (JSON.parse(line) as { key: string }).key;
}
