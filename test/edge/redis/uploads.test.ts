import test from 'ava';
import { UploadBudget } from '../../../src/core/limits/upload-budget.js';
import { FakeClock } from '../../client/fake-clock.js';
import { until } from '../../until.js';
import { encoded, replyText } from './raw-redis.js';
import { startTestEndpoint } from './redis-rig.js';

const VALUE = Buffer.alloc(1_000_000, 'v');
/** A budget of 256 KiB, which any one large command fills. */
const SCALE = 1 / 512;

test('a stalled command delays no small command, and loses its memory to a large one', async (t) => {
  const clock = new FakeClock();
  const uploads = new UploadBudget(clock, SCALE);
  const { redis: stalled, another } = await startTestEndpoint(t, { uploads });
  const [small, large] = [await another(), await another()];
  stalled.socket.write(encoded(['SET', 'stalled', VALUE]).subarray(0, 200_000));
  await until(() => uploads.reservedBytes > 200_000);
  const written = large.ask('SET', 'large', VALUE);
  await until(() => uploads.waitingCount === 1);
  t.is(await small.say('SET small 1'), 'OK');

  await clock.pass(4_000);
  t.regex(replyText(await stalled.next()), /^-TRYAGAIN This request arrived too slowly/);
  await stalled.ended;
  t.is(await written, 'OK');
  t.is(await small.say('EXISTS stalled'), 0);
  t.is(uploads.reservedBytes, 0);
});

test('stalled commands of one user on many connections leave memory for others', async (t) => {
  const clock = new FakeClock();
  const uploads = new UploadBudget({ setTimer: (ms, run) => clock.setTimer(ms, run), defer: setImmediate }, 1 / 32);
  const { redis, another } = await startTestEndpoint(t, { uploads });
  for (let count = 0; count < 20; count += 1) {
    const stalled = await another();
    t.is(await stalled.say('AUTH ada:lovelace'), 'OK');
    stalled.socket.write(encoded(['SET', 'stalled', VALUE]).subarray(0, 200_000));
  }
  await until(() => uploads.waitingCount >= 5);
  t.is(await redis.ask('SET', 'large', VALUE.subarray(0, 300_000)), 'OK');
});

test('pipelines of commands that exceed the upload budget all complete', async (t) => {
  const clock = new FakeClock();
  const uploads = new UploadBudget({ setTimer: (ms, run) => clock.setTimer(ms, run), defer: setImmediate }, SCALE);
  const { another } = await startTestEndpoint(t, { uploads });
  const clients = await Promise.all([another(), another(), another(), another()]);
  const writes = clients.flatMap((redis, i) => ['a', 'b', 'c'].map((key) => redis.ask('SET', `${key}${i}`, VALUE)));
  t.deepEqual(new Set(await Promise.all(writes)), new Set(['OK']));
  t.is(await clients[0].say('STRLEN c3'), VALUE.length);
  t.deepEqual([uploads.reservedBytes, uploads.waitingCount], [0, 0]);
});
