import test from 'ava';
import { configFilesOf } from '../../../chaos/cassandra/node-settings.js';

test('Cassandra nodes get evenly spaced tokens and separate listen and broadcast addresses, and are all seeds', (t) => {
  const nodes = [1, 2, 3].map((at) => ({ id: `n${at}`, host: `127.0.0.${at}`, broadcastAddress: `127.0.1.${at}` }));
  const plan = { name: 'c', folder: '/data', nodes, port: 9042, storagePort: 7000 };
  const settings = nodes.map(
    (node) => JSON.parse(configFilesOf(plan, node).get('cassandra.yaml')!) as Readonly<Record<string, unknown>>,
  );
  t.deepEqual(
    settings.map((one) => one['initial_token']),
    ['-9223372036854775808', '-3074457345618258603', '3074457345618258602'],
  );
  t.like(settings[1], {
    listen_address: '127.0.0.2',
    broadcast_address: '127.0.1.2',
    commitlog_directory: '/data/n2/commitlog',
    seed_provider: [{ parameters: [{ seeds: '127.0.1.1,127.0.1.2,127.0.1.3' }] }],
  });
});
