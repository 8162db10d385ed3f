/** Admin.Scrub between a real client and server, with a scripted node. */
import test, { type ExecutionContext } from 'ava';
import { AdminClient } from '../../../../src/adapters/grpc/admin/admin-client.js';
import { MsgpackValueCodec } from '../../../../src/adapters/wire/value-codec.js';
import { NO_SCRUB_COUNTS, type ScrubStep } from '../../../../src/core/live/damage-stats.js';
import { until } from '../../../until.js';
import { startWire } from '../../transport-harness.js';
import { FakeAdmin } from './fake-admin.js';

const NOTHING = { ...NO_SCRUB_COUNTS, recordsTotal: 0, left: 0, unrepairedKeys: [], needsRecovery: false, reason: '' };

async function connected(t: ExecutionContext) {
  const admin = new FakeAdmin();
  const { server } = await startWire({ admin });
  const client = new AdminClient(server.address, new MsgpackValueCodec());
  t.teardown(async () => {
    client.close();
    await server.stop();
  });
  return { admin, client };
}

test('a scrub without progress outlasts the timeout, because the node keeps reporting', async (t) => {
  const { admin, client } = await connected(t);
  const steps: ScrubStep[] = [];
  const scrub = client.scrub(4_000, (step) => steps.push(step));
  await Promise.race([scrub, until(() => steps.length > 9)]);
  t.deepEqual(steps[0], { ...NOTHING, phase: 'reading' });
  const last: ScrubStep = { ...NOTHING, phase: 'done', bytes: 2 ** 40, left: 1, unrepairedKeys: ['東\n'] };
  for (const report of admin.scrubReports) report(last);
  t.deepEqual(await scrub, last);
});

test('a caller that gives up no longer receives steps', async (t) => {
  const { admin, client } = await connected(t);
  await t.throwsAsync(
    client.scrub(60_000, () => {
      t.is(admin.scrubReports.size, 1);
      throw new Error('enough');
    }),
  );
  await until(() => admin.scrubReports.size === 0);
});
