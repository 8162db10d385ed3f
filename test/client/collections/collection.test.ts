import test from 'ava';
import { type } from 'arktype';
import { MsgpackValueCodec } from '../../../src/adapters/wire/value-codec.js';
import { CallGate } from '../../../src/client/calls/call-gate.js';
import { Collection } from '../../../src/client/collections/collection.js';
import type { CollectionDeps, CollectionStore } from '../../../src/client/collections/collection-store.js';

const DEPS = { dispatch: { codec: new MsgpackValueCodec(), gate: new CallGate() } } as unknown as CollectionDeps;

/** A fake store that captures each value synchronously, like the real client. */
function recorded(): { readonly store: CollectionStore; readonly sent: unknown[] } {
  const sent: unknown[] = [];
  const put = (key: string, value: unknown): Promise<unknown> => {
    sent.push([key, structuredClone(value)]);
    return Promise.resolve({ key });
  };
  const putMany = (entries: readonly { key: string; value: unknown }[]): Promise<unknown> =>
    Promise.all(entries.map(async ({ key, value }) => ({ key, ok: true, result: await put(key, value) })));
  return { store: { put, putMany } as unknown as CollectionStore, sent };
}

test('a value is sent as it was when the call was made', async (t) => {
  for (const schema of [undefined, type({ name: 'string' })]) {
    const { store, sent } = recorded();
    const users = new Collection<{ name: string }>(store, 'user/', schema, DEPS);
    const user = { name: 'Ada' };
    const calls = [users.put('1', user), users.putMany([{ key: '2', value: user }])];
    user.name = 'Eve';
    await Promise.all(calls);
    t.deepEqual(sent, [
      ['user/1', { name: 'Ada' }],
      ['user/2', { name: 'Ada' }],
    ]);
  }
});

test('an invalid collection prefix is refused synchronously', (t) => {
  const { store } = recorded();
  for (const prefix of [undefined, 7, 'x'.repeat(2_000)]) {
    t.throws(() => new Collection(store, prefix as string, undefined, DEPS), {
      message: /^the prefix of a collection /,
    });
  }
});
