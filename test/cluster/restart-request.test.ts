import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'ava';
import { RESTART_REQUEST_FILE, takeRestartRequest } from '../../cluster/processes/restart-request.js';

test('a restart request is taken once when several signals arrive together', async (t) => {
  const folder = await mkdtemp(join(tmpdir(), 'fulcrum-test-'));
  t.teardown(() => rm(folder, { recursive: true }));
  await writeFile(join(folder, RESTART_REQUEST_FILE), '{}');
  const taken = await Promise.all([1, 2, 3].map(() => takeRestartRequest(folder)));
  t.deepEqual(taken.filter(Boolean), [{}]);
});
