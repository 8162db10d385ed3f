/** A program that uses the SDK while node:test fakes all timers. Usage: CLUSTER_FILE before-import|after-connect */
import { mock } from 'node:test';

const [cluster, when] = process.argv.slice(2);
const key = `fake-timers/${String(when)}`;

if (when === 'before-import') mock.timers.enable();
const { connect } = await import('../../../src/index.js');
const db = await connect({ cluster, timeoutMs: 30_000 });
if (when === 'after-connect') mock.timers.enable();

const watch = db.watch({ prefix: key });
await watch.begun;
await db.put(key, 1);
const watched = (await watch.next()).value?.value;
const scanned = (await db.page({ prefix: key })).items[0]?.value;
const lease = await db.lock(`lock/${key}`);
const timedOut = await db.lock(`lock/${key}`, { waitMs: 50 }).then(
  () => false,
  () => true,
);
await lease.release();

mock.timers.reset();
const { value: updated } = await db.update<number>(key, (n = 0) => n + 1);
await db.close();
process.stdout.write(JSON.stringify({ watched, scanned, timedOut, updated }));
