/** The internal members of `Client` that a node's Redis endpoint uses. */
import test from 'ava';
import { hmacCursorSigner } from '../../src/adapters/system/cursor-signing.js';
import { MsgpackValueCodec } from '../../src/adapters/wire/value-codec.js';
import { settingsOf } from '../../src/client/calls/settings.js';
import { Client } from '../../src/client/client.js';
import type { ChangeListener, ChangeTransport } from '../../src/ports/changes.js';
import { connected, createFixture, HALF, NO_CHANGES, settled, type Connected } from './client-fixture.js';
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

test('localNodeId is the ID of the embedding node, if there is one', async (t) => {
  t.is((await embedded()).client.localNodeId, 'n1');
  t.is((await connected()).client.localNodeId, undefined);
});

test('readLocal reads the local replica, at level ONE only', async (t) => {
  const { client } = await embedded();
  t.deepEqual(client.readLocal('local', 'ONE')?.value, VALUE);
  t.is(client.readLocal('local', 'QUORUM'), undefined);
  t.is(client.readLocal('remote', 'ONE'), undefined);
});

test('subscribeToKeys reports changed keys until it is stopped', async (t) => {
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
  const stop = client.subscribeToKeys({
    changed: (changes) => changes.forEach(({ key }) => keys.add(key)),
    missed: () => undefined,
  });
  await clock.pass(100);
  await change('before', 1);
  stop();
  await change('after', 2);
  t.deepEqual([...keys], ['before']);
});
