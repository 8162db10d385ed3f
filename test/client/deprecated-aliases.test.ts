/** Released programs may still use these deprecated members of `Client`. */
/* oxlint-disable typescript/no-deprecated */
import test from 'ava';
import { hmacCursorSigner } from '../../src/adapters/system/cursor-signing.js';
import { MsgpackValueCodec } from '../../src/adapters/wire/value-codec.js';
import { settingsOf } from '../../src/client/calls/settings.js';
import { Client } from '../../src/client/client.js';
import type { ChangeListener, ChangeTransport } from '../../src/ports/changes.js';
import { connected, createFixture, goodReply, HALF, NO_CHANGES, settled, type Connected } from './client-fixture.js';
import { valueReply } from './fake-cluster.js';

const VALUE = Uint8Array.of(1, 2, 3);

/** Opens a client that is embedded in node n1, whose replica holds only the key `local`. */
async function embedded(changes: ChangeTransport = NO_CHANGES): Promise<Connected> {
  const here = createFixture();
  const settings = { ...settingsOf({}, [{ address: here.cluster.addressOf('n1') }]), localNodeId: 'n1' };
  const opening = Client.open(settings, {
    transport: here.cluster,
    changes,
    clock: here.clock,
    random: HALF,
    codec: new MsgpackValueCodec(),
    seal: hmacCursorSigner,
    readLocal: (key) => (key === 'local' ? valueReply(VALUE) : undefined),
  });
  return { ...here, client: await settled(here, opening) };
}

test('own is the ID of the embedding node, if there is one', async (t) => {
  t.is((await embedded()).client.own, 'n1');
  t.is((await connected()).client.own, undefined);
});

test('atHand reads the local replica, at level ONE only', async (t) => {
  const { client } = await embedded();
  t.deepEqual(client.atHand('local', 'ONE')?.value, VALUE);
  t.is(client.atHand('local', 'QUORUM'), undefined);
  t.is(client.atHand('remote', 'ONE'), undefined);
});

test('tapped reports the read and the write of an update', async (t) => {
  const here = await connected();
  here.cluster.script = goodReply;
  const calls: string[] = [];
  const tapped = here.client.tapped({
    read: (key, waiter) => {
      calls.push(`read ${key}`);
      return waiter;
    },
    write: (key, { form, name }, waiter) => {
      calls.push(`write ${key} ${form} ${name}`);
      return waiter;
    },
  });
  await settled(
    here,
    tapped.update('k', () => 1),
  );
  t.deepEqual(calls, ['read k', 'write k consensus null']);
});

test('followKeys reports changed keys until it is stopped', async (t) => {
  const streams = new Map<string, ChangeListener>();
  const { client, clock } = await embedded({
    follow: (address, _range, _since, listener) => {
      const log = `${address.slice(0, 2)}/1`;
      streams.set(log, listener);
      listener.page({ log, position: 0, end: 0, changes: [] });
      return () => void streams.delete(log);
    },
  });
  const change = async (key: string, position: number): Promise<void> => {
    const changes = [{ key, accepted: valueReply(VALUE).accepted, deleted: false }];
    for (const [log, listener] of streams) listener.page({ log, position, end: 0, changes });
    await clock.pass(100);
  };
  const keys = new Set<string>();
  const stop = client.followKeys({
    changed: (changes) => changes.forEach(({ key }) => keys.add(key)),
    missed: () => undefined,
  });
  await clock.pass(100);
  await change('before', 1);
  stop();
  await change('after', 2);
  t.deepEqual([...keys], ['before']);
});
