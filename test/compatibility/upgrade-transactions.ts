/** Checks that the SDKs and nodes of two releases share transactions. */
import assert from 'node:assert/strict';
import type { Client } from '../../src/index.js';

const KEYS = ['pair/a', 'pair/b'];

function writePair(client: Client, value: number, opId?: string) {
  return KEYS.reduce((atomic, key) => atomic.put(key, value), client.atomic()).commit({ opId });
}

/** Checks that each SDK sees the other's commits and increments, and replays them. `step` must be new in each call. */
export async function checkSharedTransactions(clients: readonly [Client, Client], step: number): Promise<void> {
  for (const [index, writer] of clients.entries()) {
    const [reader, count] = [clients[1 - index]!, 2 * step + index + 1];
    const opId = `commit-${count}`;
    await writePair(writer, count, opId);
    const written = await reader.snapshot(KEYS);
    assert.deepEqual(
      written.map(({ value }) => value),
      [count, count],
    );
    const checked = (key: string) =>
      written
        .reduce((atomic, read) => atomic.check(read.key, read), reader.atomic().check('pair/none', 'absent'))
        .put(key, 1);
    // The written key decides which node coordinates.
    for (const key of ['checked/1', 'checked/2', 'checked/3', 'checked/4']) {
      await checked(key).commit();
      await assert.rejects(checked('checked/never').check(key, 'absent').commit(), { code: 'CONDITION_FAILED', key });
      await reader.transaction(async (tx) =>
        tx.put(key, await Promise.all(KEYS.map(async (one) => (await tx.get(one)).value))),
      );
    }
    // The previous commit may have run on the other release. Its retry must write nothing.
    if (count > 1) await writePair(writer, count - 1, `commit-${count - 1}`);
    assert.equal((await reader.get(KEYS[0]!)).version, written[0]!.version);
    for (const client of [writer, reader])
      assert.equal((await client.increment('count', 1, { opId: `increment-${count}` })).value, count);
  }
}

/** Checks that a transaction increments and keeps an expiry. */
export async function checkComputedWrites(oldClient: Client, newClient: Client): Promise<void> {
  const keys = ['tally/a', 'tally/b', 'tally/c'];
  for (const key of keys) {
    await oldClient.atomic().put(key, 1).put('hold', 'old', { ttlMs: 600_000 }).commit();
    const { expiresAtMs } = await oldClient.get('hold');
    const commit = () =>
      newClient.atomic().increment(key, 1, { max: 2 }).put('hold', 'new', { keepExpiry: true }).commit();
    await commit();
    await assert.rejects(commit(), { key, incrementFailure: 'above-max' });
    const [tally, hold] = await oldClient.snapshot([key, 'hold']);
    assert.deepEqual([tally.value, hold.value], [2, 'new']);
    assert.equal(hold.expiresAtMs, expiresAtMs);
    for (const client of [oldClient, newClient])
      await assert.rejects(client.atomic().put('hold', 0).check(key, 'absent').commit(), { key });
  }
}

/** Checks that indexes and stored results work beside the nodes and SDKs of the previous release. */
export async function checkIndexesAndResults(oldClient: Client, newClient: Client, step: number): Promise<void> {
  const users = newClient.collection<{ email: string }>('indexed/', undefined, {
    indexes: { email: { unique: true } },
  });
  const [email, opId] = [`${step}@example.com`, `sign-up-${step}`];
  const signUp = (id: string) =>
    newClient.transaction((tx) => (tx.collection(users).put(id, { email }), id), { opId, request: email });
  assert.deepEqual([await signUp(`a${step}`), await signUp(`b${step}`)], [`a${step}`, `a${step}`]);
  await oldClient.transaction((tx) => tx.put(`indexed/c${step}`, { email }), { opId });
  await assert.rejects(users.put(`d${step}`, { email }), { index: 'email' });
  assert.equal((await users.index('email').get(email))?.key, `a${step}`);
  assert.equal((await oldClient.get(`indexed/c${step}`)).found, false);
}
