import test from 'ava';
import { GrpcChangeTransport } from '../../../src/adapters/grpc/watch/watch-client.js';
import type { ChangeSource } from '../../../src/ports/changes.js';
import { startWire } from '../transport-harness.js';

const RANGE = { from: '', to: '' };
const changes: ChangeSource = {
  follow: (follower) => {
    follower.take({ log: 'n1/a', position: 0, end: 0, changes: [] });
    return { resume: () => undefined, stop: () => undefined };
  },
};

test('a watch stream stays open while 2,000 others are opened and cancelled', async (t) => {
  const { server } = await startWire({ changes });
  t.teardown(() => server.stop());
  const transport = new GrpcChangeTransport();
  const failures = new Set<string>();
  const open = () =>
    new Promise<() => void>((resolve) => {
      const cancel: () => void = transport.follow(server.address, RANGE, undefined, {
        page: () => resolve(cancel),
        ended: ({ message }) => {
          failures.add(message);
          resolve(cancel);
        },
      });
    });
  t.teardown(await open());
  for (let round = 0; round < 20; round += 1)
    for (const cancel of await Promise.all(Array.from({ length: 100 }, open))) cancel();
  t.deepEqual([...failures], []);
});
