/** Passes one data set through import, export, scan, backup and copy. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { ExecutionContext } from 'ava';
import { startCluster } from '../../../cluster/index.js';
import { cliIn, workFolder } from '../cli/run-cli.js';

const ROWS = Array.from({ length: 500 }, (_, index) => ({
  key: `bulk/${String(index).padStart(3, '0')}`,
  value: 'x'.repeat(index % 50 === 0 ? 20_000 : 20),
}));

/** The cluster must be empty. */
export async function checkBulkCommands(t: ExecutionContext, nodes: readonly string[]): Promise<void> {
  t.timeout(180_000);
  const folder = await workFolder(t);
  const run = async (...args: string[]): Promise<string> => {
    const { code, out, err } = await cliIn(folder)(...args, '--nodes', nodes.join(','));
    t.is(code, 0, err);
    return out;
  };
  const json = async (...args: string[]): Promise<unknown> => JSON.parse(await run(...args, '--json')) as unknown;
  const text = ROWS.map((row) => `${JSON.stringify(row)}\n`).join('');
  await writeFile(join(folder, 'rows.ndjson'), text);
  t.like(await json('import', 'rows.ndjson'), { stored: ROWS.length });

  await using destination = await startCluster({ nodes: 1, clientLimit: { ratePerSecond: 500, burst: 20 } });
  const to = ['--to', `fulcrum://${destination.addresses[0]!}`];
  const [exported, scanned, backup, copy] = await Promise.all([
    run('export', '-'),
    json('scan', '--limit', '1000'),
    json('backup', 'backup'),
    json('copy', ...to),
  ]);
  t.true(exported === text);
  t.like(scanned, { items: ROWS.map(({ key }) => ({ key })) });
  t.like(backup, { keys: ROWS.length });
  t.like(copy, { copied: ROWS.length });
  t.like(await json('copy', ...to, '--verify'), { same: true, compared: ROWS.length });
}
