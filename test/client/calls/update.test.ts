import test from 'ava';
import { KEEP_EXPIRY } from '../../../src/core/register/operation.js';
import type { GetRequest, MutateRequest, Reply, Request } from '../../../src/core/requests/request.js';
import { formatVersion, NO_VERSION, sameVersion, versionOf, type Version } from '../../../src/core/register/version.js';
import { connected, fails, keyOf, type Connected } from '../client-fixture.js';
import { RECEIPT } from '../../core/receipts.js';
import { errorReply, mutated, valueReply } from '../fake-cluster.js';

const KEY = keyOf(['n1', 'n2', 'n3']);

/** Makes all fake nodes read and write one shared, versioned value. */
class Register {
  value: Uint8Array | null = null;
  version: Version = NO_VERSION;
  encoding: 'bytes' | 'msgpack' = 'bytes';
  writes = 0;
  /** Simulates another client's write before each compare-and-set. */
  meanwhile: () => void = () => undefined;

  readonly answer = (_: string, request: Request): Reply => {
    if (request.kind === 'get') {
      return valueReply(this.value, { version: this.version, encoding: this.encoding });
    }
    this.meanwhile();
    const { operation } = request as MutateRequest;
    const { expect } = operation.mutation;
    const held = expect === 'absent' ? this.value === null : sameVersion(expect as Version, this.version);
    if (!held) {
      const existed = this.value !== null;
      return { ...errorReply('CONDITION_FAILED', { retryable: false }), version: this.version, existed };
    }
    const reply = mutated(request);
    this.put((operation.mutation as { value: Uint8Array }).value, (reply as { version: Version }).version);
    this.encoding = 'msgpack';
    return reply;
  };

  put(value: Uint8Array, version: Version): void {
    this.value = value;
    this.version = version;
    this.writes += 1;
  }
}

async function withRegister(): Promise<Connected & { register: Register }> {
  const here = await connected();
  const register = new Register();
  here.cluster.script = register.answer;
  return { ...here, register };
}

const increment = (n: number | undefined): number => (n ?? 0) + 1;

test('an update of a key without a value creates it, and the next one compares and sets', async (t) => {
  const { client, clock, register, cluster } = await withRegister();
  for (const expected of [1, 2]) {
    const done = client.update<number>(KEY, increment);
    await clock.turn();
    const { receipt, ...rest } = await done;
    const version = formatVersion(register.version);
    t.deepEqual(rest, { key: KEY, changed: true, value: expected, version, attempts: 1 });
    t.is(receipt.version, version);
  }
  const requests = cluster.received.map(({ request }) => request as GetRequest | MutateRequest);
  t.deepEqual(
    requests.map(({ kind, level }) => [kind, level]),
    [
      ['get', 'QUORUM'],
      ['mutate', 'QUORUM'],
      ['get', 'QUORUM'],
      ['mutate', 'QUORUM'],
    ],
  );
});

test('an update keeps the expiry unless ttlMs is set', async (t) => {
  const { client, clock, register, cluster } = await withRegister();
  register.put(new Uint8Array([7]), versionOf({ time: 5, node: 'n1', incarnation: 'a'.repeat(16), sub: 0 }, 0));
  for (const [ttlMs, sent] of [
    [undefined, KEEP_EXPIRY],
    [Infinity, 0],
    [5_000, 5_000],
  ] as const) {
    const done = client.update<number>(KEY, () => 1, { ttlMs });
    await clock.turn();
    t.true((await done).changed);
    t.like(cluster.received.at(-1)!.request, { operation: { mutation: { ttlMs: sent } } });
  }
});

test('a compare-and-set with keepExpiry keeps the expiry', async (t) => {
  const { client, clock, cluster } = await withRegister();
  let expect = 'absent';
  for (const sent of [0, KEEP_EXPIRY]) {
    const done = client.compareAndSet(KEY, 1, { expect, keepExpiry: true });
    await clock.turn();
    expect = (await done).version;
    t.like(cluster.received.at(-1)!.request, { operation: { mutation: { ttlMs: sent } } });
  }
  await fails(t, client.compareAndSet(KEY, 1, { expect, keepExpiry: true, ttlMs: 5 }), 'INVALID_ARGUMENT');
});

test('an update function may be async, receives the read result, and may leave the key unchanged', async (t) => {
  const { client, clock, register } = await withRegister();
  register.put(new Uint8Array([7]), versionOf({ time: 5, node: 'n1', incarnation: 'a'.repeat(16), sub: 0 }, 0));
  const done = client.update<Uint8Array>(KEY, async (value, read) => {
    await Promise.resolve();
    t.deepEqual([...value!], [7]);
    t.is(read.version, formatVersion(register.version));
    return undefined;
  });
  await clock.turn();
  t.like(await done, { changed: false, attempts: 1, version: formatVersion(register.version), receipt: RECEIPT });
  t.is(register.writes, 1);
});

test('after a conflict, an update applies its function to the new value', async (t) => {
  const { client, clock, register } = await withRegister();
  let others = 3;
  register.meanwhile = () => {
    if (others === 0) return;
    others -= 1;
    const version = versionOf({ time: 10 + others, node: 'n2', incarnation: 'b'.repeat(16), sub: 0 }, 0);
    // 40 as MessagePack.
    register.put(new Uint8Array([40]), version);
    register.encoding = 'msgpack';
  };
  const seen: (number | undefined)[] = [];
  const done = client.update<number>(KEY, (n) => {
    seen.push(n);
    return increment(n);
  });
  await clock.pass(100);
  t.like(await done, { changed: true, value: 41, attempts: 4 });
  t.deepEqual(seen, [undefined, 40, 40, 40]);
});

test('an update is retried if its operation ID is rejected as TOO_OLD', async (t) => {
  const { client, clock, cluster, register } = await withRegister();
  let refused = 0;
  cluster.script = (node, request) => {
    if (request.kind === 'get' || refused === 18) return register.answer(node, request);
    refused += 1;
    return errorReply('TOO_OLD', { retryable: false });
  };
  const done = client.update<number>(KEY, increment);
  await clock.pass(100);
  t.like(await done, { changed: true, value: 1, attempts: 2 });
  t.is(register.writes, 1);
});

test('an update that exhausts its attempts writes nothing and reports the current version', async (t) => {
  const { client, clock, register } = await withRegister();
  let count = 0;
  register.meanwhile = () => {
    count += 1;
    register.put(
      new Uint8Array([count]),
      versionOf({ time: count, node: 'n2', incarnation: 'b'.repeat(16), sub: 0 }, 0),
    );
  };
  const failed = fails(t, client.update(KEY, increment, { attempts: 3 }), 'CONDITION_FAILED');
  await clock.pass(1_000);
  const error = await failed;
  t.regex(error.message, /gave up after 3 attempts/);
  t.true(error.definite && error.retryable);
  t.is(error.currentVersion, formatVersion(register.version));
  t.is(count, 3);
});

test('an update’s timeout covers all of its attempts', async (t) => {
  const { client, clock, register } = await withRegister();
  let count = 0;
  register.meanwhile = () => {
    count += 1;
    clock.nowMs += 30;
    register.put(
      new Uint8Array([count]),
      versionOf({ time: count, node: 'n2', incarnation: 'b'.repeat(16), sub: 0 }, 0),
    );
  };
  const failed = fails(t, client.update(KEY, increment, { attempts: 1_000, timeoutMs: 200 }), 'TIMEOUT');
  await clock.pass(1_000);
  t.true((await failed).definite);
  t.true(count > 1 && count < 10, `${count} attempts`);
});

test('an unknown outcome ends an update without running its function again', async (t) => {
  const { client, clock, cluster } = await withRegister();
  cluster.script = (_, request) =>
    request.kind === 'get'
      ? valueReply(null, { version: NO_VERSION })
      : errorReply('OUTCOME_UNKNOWN', { definite: false });
  let calls = 0;
  const failed = fails(
    t,
    client.update<number>(KEY, (n) => {
      calls += 1;
      return increment(n);
    }),
    'OUTCOME_UNKNOWN',
  );
  await clock.pass(5_000);
  t.false((await failed).definite);
  t.is(calls, 1);
});

test('an update rejects with the error that its function throws and writes nothing', async (t) => {
  const { client, clock, register } = await withRegister();
  const failed = t.throwsAsync(
    client.update(KEY, () => {
      throw new RangeError('out of stock');
    }),
    { instanceOf: RangeError, message: 'out of stock' },
  );
  await clock.turn();
  await failed;
  t.is(register.writes, 0);
});

test('update requires a callback function and a positive integer for attempts', async (t) => {
  const { client, cluster } = await connected();
  for (const attempts of [0, -1, 1.5, NaN])
    await fails(t, client.update(KEY, increment, { attempts }), 'INVALID_ARGUMENT');
  await fails(t, client.update(KEY, 7 as never), 'INVALID_ARGUMENT');
  t.deepEqual(cluster.received, []);
});
