import { join } from 'node:path';
import { promisify } from 'node:util';
import test from 'ava';
import { preload } from '../../../bench/capacity/preload.js';
import { scatteredKey } from '../../../bench/load/random-data.js';
import { createLogger } from '../../../src/adapters/system/logger.js';
import { systemClock } from '../../../src/adapters/system/system-clock.js';
import { systemRandom } from '../../../src/adapters/system/system-random.js';
import { openNodeStore } from '../../../src/bin/node-process/node-store.js';
import { IDENTITY_KEY } from '../../../src/core/members/cluster-identity.js';
import { leafIndexName } from '../../../src/core/repair/merkle-tree.js';
import { formatOf, MIGRATED } from '../../adapters/disk/migrations/old-store.js';
import { workFolder } from '../../integration/cli/run-cli.js';

const KEYS = Array.from({ length: 300 }, (_, index) => scatteredKey(index));
const PLAN = { keys: KEYS.length, valueBytes: 1_024, seed: 1 };

test.serial('each restored node has its records, indexes and value files, and needs no migration', async (t) => {
  const data = await workFolder(t);
  await preload({ ...PLAN, data });
  for (const folder of ['n1', 'n2', 'n3'].map((id) => join(data, id))) {
    t.deepEqual(await formatOf(folder), { ...MIGRATED, newPointers: KEYS.length });
    const log = createLogger({ fields: {}, level: 'error' });
    log.warn = () => t.fail('the store opened with a warning');
    const store = await openNodeStore({ folder, clock: systemClock, random: systemRandom, log });
    const records = await promisify(store.read.bind(store))(KEYS);
    const index = await promisify(store.metadata.bind(store))('place', '', '', 1_000);
    await store.close();
    t.true(records.every((record) => record?.state?.value?.length === PLAN.valueBytes));
    t.deepEqual(
      index.map(({ name }) => name),
      [...KEYS, IDENTITY_KEY].map(leafIndexName).sort(),
    );
  }
});
