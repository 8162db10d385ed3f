import type { ExecutionContext } from 'ava';
import type { ChaosCluster } from '../../../chaos/index.js';
import { BALLOT_LAG_MAX_MS } from '../../../src/core/defaults.js';
import type { Client } from '../../../src/index.js';
import { connectToNode, untilAnswered, untilMissing } from '../calls/client-helpers.js';
import { until } from '../../until.js';

/** Enough keys for each node to own some. */
const KEYS_PER_REQUEST = 9;

interface LaterRequest {
  readonly name: string;
  readonly send: (client: Client, key: string) => Promise<unknown>;
  /** The key's value after the partition heals. */
  readonly survivor: string | undefined;
}

/** The cluster must have policy PA/EC. */
export async function assertLastWriteWins(t: ExecutionContext, cluster: ChaosCluster): Promise<void> {
  const requests: readonly LaterRequest[] = [
    { name: 'put', send: (db, key) => db.put(key, 'later'), survivor: 'later' },
    { name: 'update', send: (db, key) => db.update(key, () => 'later'), survivor: 'later' },
    { name: 'put with opId', send: (db, key) => db.put(key, 'later', { opId: key }), survivor: 'later' },
    { name: 'delete with opId', send: (db, key) => db.delete(key, { opId: key }), survivor: undefined },
    {
      name: 'failed create',
      send: (db, key) => t.throwsAsync(db.create(key, 'later'), { code: 'CONDITION_FAILED' }),
      survivor: 'minority',
    },
  ];
  const cases = requests.flatMap((request) =>
    Array.from({ length: KEYS_PER_REQUEST }, (_, index) => ({ ...request, key: `${request.name} ${index}` })),
  );
  const clients = await Promise.all(cluster.addresses.map((address) => connectToNode(t, address)));
  const [minority, majority] = [clients[0]!, clients[1]!];
  await Promise.all(cases.map(({ key }) => untilAnswered(() => majority.put(key, 'first', { level: 'ALL' }))));

  await cluster.partition('n1 | n2 n3');
  await untilMissing(2, () => minority.put('probe', 1));
  await untilMissing(1, () => majority.put('probe', 1));
  await Promise.all(cases.map(({ key }) => minority.put(key, 'minority')));
  const orderedFromMs = Date.now() + 2 * BALLOT_LAG_MAX_MS;
  await until(() => Promise.resolve(Date.now() > orderedFromMs));
  await Promise.all(cases.map(({ key, send }) => send(majority, key)));
  await cluster.heal();

  for (const { key, survivor } of cases) {
    let values: unknown[] = [];
    await until(async () => {
      const reads = await Promise.all(clients.map((db) => untilAnswered(() => db.get(key, { level: 'ONE' }))));
      values = reads.map(({ value }) => value);
      return new Set(values).size === 1;
    });
    t.is(values[0], survivor, key);
  }
}
