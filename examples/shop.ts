/**
 * A shop with unique e-mail addresses, orders that reduce the stock, and a paginated list of each customer's orders.
 * Two servers take the same orders during a partition. The transactions are in shop/store.ts.
 *
 *   npm run example shop
 */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { FulcrumError } from 'fulcrum-kv';
import { startChaosCluster } from 'fulcrum-kv/chaos';
import { Shop, SoldOut, type Order } from './shop/store.js';

const BOOKS = 7;
const ORDERS = 12;
const PAGE_SIZE = 3;

/** Repeats an idempotent call until its outcome is known. */
async function untilDone<T>(call: () => Promise<T>): Promise<T> {
  for (;;) {
    try {
      return await call();
    } catch (error) {
      if (!(error instanceof FulcrumError) || (error.definite && !error.retryable)) throw error;
      await sleep(error.retryAfterMs ?? 50);
    }
  }
}

async function isPlaced(shop: Shop, order: Order): Promise<boolean> {
  try {
    await untilDone(() => shop.placeOrder(order));
    return true;
  } catch (error) {
    if (error instanceof SoldOut) return false;
    throw error;
  }
}

await using cluster = await startChaosCluster({ nodes: 3, policy: 'PC/EC' });
const [first, second] = [new Shop(await cluster.connect()), new Shop(await cluster.connect())];
await untilDone(() => first.stock.put('book', BOOKS, { opId: 'delivery-1' }));

const ids = ['c1', 'c2', 'c3'];
const ada = { name: 'Ada', email: 'ada@example.com' };
const signedUp = await Promise.all(ids.map((id) => untilDone(() => first.signUp(id, ada))));
const customers = ids.filter((_, at) => signedUp[at]);
console.log(`${ids.length} concurrent sign-ups as ${ada.email} created ${customers.length} customer`);
assert.equal(customers.length, 1);
const customer = customers[0]!;

await cluster.partition('n1 | n2 n3');
console.log('n1 is cut off from n2 and n3');
const placed: string[] = [];
await Promise.all(
  Array.from({ length: ORDERS }, async (_, at) => {
    const order = { id: `order-${101 + at}`, customer, article: 'book', quantity: 1 };
    const [here, there] = await Promise.all([isPlaced(first, order), isPlaced(second, order)]);
    assert.equal(here, there, 'both servers report the same outcome');
    if (here) placed.push(order.id);
  }),
);
const outcomes = `${placed.length} placed, ${ORDERS - placed.length} sold out`;
console.log(`${ORDERS} orders, each sent twice, for ${BOOKS} books: ${outcomes}`);
await cluster.heal();
console.log('the partition has healed');

const listed: string[] = [];
let cursor: string | undefined;
for (let page = 1; page === 1 || cursor !== undefined; page += 1) {
  const { items, pagination } = await untilDone(() => second.ordersOf(customer, PAGE_SIZE, cursor));
  const orderIds = items.map(({ value }) => value.id);
  console.log(`  page ${page}: ${orderIds.join(', ')}`);
  listed.push(...orderIds);
  cursor = pagination.nextCursor;
}
const { value: left } = await untilDone(() => second.stock.get('book'));
console.log(`${listed.length} orders are listed, and ${left} books are left`);
assert.deepEqual(listed, placed.sort());
assert.equal(left, BOOKS - placed.length);
