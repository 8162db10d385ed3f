/** Restarts a node with corrupt JSON metadata files in its data folder. */
import { readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import test from 'ava';
import { untilAnswered } from '../calls/client-helpers.js';
import { clientOf, sharedCluster } from '../shared-cluster.js';

const PLACES: Readonly<Record<string, (content: Buffer) => number>> = {
  'their first byte': () => 0,
  // Flipping the lowest bit of this byte turns "n3" into "n2".
  'the node ID': (content) => content.indexOf('"n3"') + 2,
};

for (const [title, placeIn] of Object.entries(PLACES))
  test.serial(`a node recovers from metadata files with a bit flipped in ${title}`, async (t) => {
    t.timeout(120_000);
    const cluster = await sharedCluster();
    const client = await clientOf(t, cluster);
    await untilAnswered(() => client.put(title, 'old', { level: 'ALL' }));
    await cluster.kill('n1');
    await untilAnswered(() => client.put(title, 'new', { level: 'QUORUM' }));
    await cluster.kill('n3');

    const { folder } = cluster.nodes[2]!;
    const names = (await readdir(folder)).filter((name) => name.endsWith('.json'));
    t.true(names.includes('identity.json'));
    for (const name of names) {
      const content = await readFile(join(folder, name));
      const at = placeIn(content);
      await writeFile(join(folder, name), content.fill(content[at]! ^ 1, at, at + 1));
    }

    await Promise.all([cluster.restart('n1'), cluster.restart('n3')]);
    await untilAnswered(() => client.put('all', 'are back', { level: 'ALL' }));
    await cluster.kill('n2');
    const { value, receipt } = await untilAnswered(() => client.get(title, { level: 'QUORUM' }));
    t.deepEqual([value, receipt.guarantee], ['new', 'linearizable']);
  });
