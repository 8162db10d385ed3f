import test from 'ava';
import { EchoClient } from '../../bench/echo.js';
import { createFixture } from '../client/client-fixture.js';

const CLIENT = { node: 'bench', incarnation: '00000000000000cc' };

test('echo requests from one event loop iteration are sent as one batch per node', async (t) => {
  const { clock, cluster } = createFixture();
  const opening = EchoClient.open(['n1:7401', 'n2:7401'], { transport: cluster, clock, client: CLIENT });
  await clock.turn();
  const client = await opening;
  const sizes: number[] = [];
  for (const pipe of cluster.pipes) {
    pipe.echo = (batch) => {
      sizes.push(batch.length);
      pipe.events.echoed(batch.map(({ id }) => id));
    };
  }
  const echoes = Array.from({ length: 10 }, () => client.echo('k', new Uint8Array(4)));
  await Promise.all([...echoes, clock.turn()]);
  t.deepEqual(sizes, [5, 5]);
  client.close();
  t.true(cluster.pipes.every(({ isClosed }) => isClosed));
});

test('a lost connection fails in-flight and later echo requests', async (t) => {
  const { clock, cluster } = createFixture();
  const opening = EchoClient.open(['n1:7401'], { transport: cluster, clock, client: CLIENT });
  await clock.turn();
  const client = await opening;
  const echo = t.throwsAsync(client.echo('k', new Uint8Array(4)), { message: 'killed' });
  cluster.pipeTo('n1').lose('killed');
  await clock.turn();
  await echo;
  await t.throwsAsync(client.echo('k', new Uint8Array(4)), { message: 'killed' });
});

test('opening an echo client fails if any address is unreachable', async (t) => {
  const { clock, cluster } = createFixture();
  cluster.down.add('n2');
  const opening = EchoClient.open(['n1:7401', 'n2:7401'], { transport: cluster, clock, client: CLIENT });
  const refused = t.throwsAsync(opening, { message: 'connection refused' });
  await clock.turn();
  await refused;
  t.true(cluster.pipes.every(({ isClosed }) => isClosed));
});
