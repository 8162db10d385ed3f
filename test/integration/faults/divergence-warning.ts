/** Checks `mayDiverge` in the receipts of the majority side of a partition. */
import type { ExecutionContext } from 'ava';
import type { ChaosCluster } from '../../../chaos/index.js';
import { receiptLine } from '../../../src/bin/terminal/receipt-line.js';
import { formatReceiptEvent } from '../../../src/console/event-format.js';
import { receiptHeaders } from '../../../src/edge/gateway/body-codec.js';
import type { Client, FulcrumError, Receipt } from '../../../src/index.js';
import { connectToNode, untilAnswered } from '../calls/client-helpers.js';
import { UnaryClient } from '../calls/unary-client.js';
import { until } from '../../until.js';

type Result = { readonly receipt?: Pick<Receipt, 'mayDiverge'> | undefined };

/** Returns one call for each way in which a node builds a receipt. */
function callsOf(db: Client, grpc: UnaryClient, key: string): Record<string, () => Promise<Result>> {
  return {
    'first put': () => db.put(key, 1),
    'put by the owner': () => db.put(key, 2),
    'put with an opId': () => db.put(key, 3, { opId: key }),
    'replayed put': () => db.put(key, 3, { opId: key }),
    update: () => db.update(key, () => 4),
    'failed condition': () => db.create(key, 5).catch((error: unknown) => error as FulcrumError),
    get: () => db.get(key),
    'get at ONE': () => db.get(key, { level: 'ONE' }),
    scan: async () => (await db.page({ prefix: key })).items[0]!,
    'scan at ONE': async () => (await db.page({ prefix: key, level: 'ONE' })).items[0]!,
    'gRPC Get': () => grpc.call('Get', { key }),
    'gRPC Scan': async () => (await grpc.call<{ items: Result[] }>('Scan', { prefix: key })).items[0]!,
    'gRPC Delete': () => grpc.call('Delete', { key }),
    'put at ONE': () => db.put(key, 6, { level: 'ONE' }),
  };
}

/** Asserts that `mayDiverge` equals `warns` while a replica is unreachable, and is false afterwards. */
export async function assertDivergenceWarning(
  t: ExecutionContext,
  cluster: ChaosCluster,
  warns: boolean,
): Promise<void> {
  const db = await connectToNode(t, cluster.addresses[1]!);
  const other = await connectToNode(t, cluster.addresses[2]!);
  const grpc = new UnaryClient(cluster.addresses[1]!);
  t.teardown(() => grpc.close());
  const probe = async (client: Client): Promise<Receipt> => (await untilAnswered(() => client.get('probe'))).receipt;
  const expectAll = async (missing: number, expected: boolean): Promise<void> => {
    // A write can be forwarded, so both nodes must have detected the change.
    for (const client of [db, other]) await until(async () => (await probe(client)).missing.length === missing);
    for (const [name, call] of Object.entries(callsOf(db, grpc, `diverge/${missing}`)))
      t.is((await untilAnswered(call)).receipt?.mayDiverge, expected, name);
    const receipt = await probe(db);
    t.is(receipt.guarantee, 'linearizable');
    for (const text of [receiptLine(receipt), formatReceiptEvent(receipt)]) t.is(/may diverge/.test(text), expected);
    t.like(JSON.parse(receiptHeaders(receipt)['fulcrum-receipt']!), { mayDiverge: expected });
  };

  await cluster.partition('n1 | n2 n3');
  await expectAll(1, warns);
  await cluster.heal();
  await expectAll(0, false);
}
