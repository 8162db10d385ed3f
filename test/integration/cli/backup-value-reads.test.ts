import { join } from 'node:path';
import test from 'ava';
import { procFields } from '../../../bench/capacity/node-usage.js';
import { preload } from '../../../bench/capacity/preload.js';
import { startCluster } from '../../../cluster/index.js';
import { readFolderManifest } from '../../../src/adapters/backup/backup-folder.js';
import { cliIn, workFolder } from './run-cli.js';

const onLinux = process.platform === 'linux' ? test : test.skip;
const [KEYS, VALUE_BYTES] = [200, 300_000];

onLinux('a backup reads each value from a value file once in the whole cluster', async (t) => {
  const folder = await workFolder(t);
  const data = join(folder, 'data');
  await preload({ data, keys: KEYS, valueBytes: VALUE_BYTES, seed: 1 });
  await using cluster = await startCluster({ folder: data });
  // After a complete scrub, none reads the values in the background.
  await (await cluster.admin()).scrub();
  const bytesRead = (): number => procFields(cluster, 'io', 'rchar').reduce((sum, bytes) => sum + bytes);
  const before = bytesRead();

  const { code, err } = await cliIn(folder)('backup', 'saved', '--cluster', cluster.file);

  // The count includes sockets, so it also shows that no value passes between the nodes.
  const readsPerValue = (bytesRead() - before) / (KEYS * VALUE_BYTES);
  t.is(code, 0, err);
  t.like(await readFolderManifest(join(folder, 'saved')), { keys: KEYS });
  t.true(readsPerValue >= 1 && readsPerValue < 1.05, `each value was read ${readsPerValue} times`);
});
