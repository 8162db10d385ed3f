/**
 * A program that closes its client while every feature is in use, prints how each one ended, and must then exit by
 * itself. Arguments: the JSON of the `connect` options, and whether a watch can start.
 */
import { connect, FulcrumError, type ConnectOptions } from '../../../src/index.js';

const options = JSON.parse(process.argv[2]!) as ConnectOptions;
const db = await connect({ ...options, timeoutMs: 30_000, nearCache: { watch: true, maxAgeMs: 60_000 } });
const entries = Array.from({ length: 600 }, (_, index) => ({ key: `close/batch/${index}`, value: index }));

const lease = await db.lock('close/lock', { ttlMs: 600_000 });
const watch = db.watch({ prefix: 'close/watched/' });
if (process.argv[3] === 'true') await watch.begun;

const inUse = {
  get: db.get('close/get'),
  put: db.put('close/put', 1),
  idempotentPut: db.put('close/idempotent', 1, { opId: 'close-put' }),
  putMany: db.putMany(entries, { allSettled: true }).then((results) => results.filter(({ ok }) => ok).length),
  getMany: db.getMany(entries.map(({ key }) => key)),
  update: db.update<number>('close/update', (n = 0) => n + 1),
  collection: db.collection<number>('close/').put('collection', 1),
  session: db.session().put('close/session', 1),
  nearCache: db.nearCache!.get('close/cached'),
  page: db.page({ prefix: 'close/' }),
  scan: db.scan({ prefix: 'close/' }).next(),
  watch: watch.next(),
  lock: db.lock('close/lock'),
};

async function outcomeOf(call: Promise<unknown>): Promise<string> {
  try {
    await call;
    return 'ok';
  } catch (error) {
    return error instanceof FulcrumError && error.definite ? 'refused' : String(error);
  }
}

const settled = Promise.all(Object.entries(inUse).map(async ([name, call]) => [name, await outcomeOf(call)] as const));
await db.close();
const outcomes = Object.fromEntries(await settled);
process.stdout.write(JSON.stringify({ outcomes, written: await inUse.putMany, leaseEnded: lease.signal.aborted }));
