/** Compares the indexes of subscriptions and tracked keys with a linear match. */
import test from 'ava';
import { NO_BALLOT } from '../../../src/core/register/ballot.js';
import type { KeyChange } from '../../../src/core/watch/change-history.js';
import { EventFilter } from '../../../src/edge/redis/pubsub/event-filter.js';
import { Publisher } from '../../../src/edge/redis/pubsub/publisher.js';
import { Subscriptions } from '../../../src/edge/redis/pubsub/subscriptions.js';
import { ClientCacheTracker, TrackingTable } from '../../../src/edge/redis/pubsub/tracking.js';
import { matchesGlob } from '../../../src/edge/redis/rules/glob.js';
import { fc } from '../../property-testing.js';

const text = (...units: string[]): fc.Arbitrary<string> => fc.string({ unit: fc.constantFrom(...units), maxLength: 3 });
const changeOf = (key: string): KeyChange => ({ key, accepted: NO_BALLOT, deleted: false });

test('a change is published once for each open subscription that matches its channel', async (t) => {
  const subscription = fc.record({
    kind: fc.constantFrom('channels', 'patterns'),
    name: fc.tuple(fc.constantFrom('__keyspace@0__:', '__keys*:'), text('a', 'b', '*', '?', '\\', '[', ']')),
    isClosed: fc.boolean(),
  });
  await fc.assert(
    fc.property(fc.array(subscription, { maxLength: 30, size: 'max' }), text('a', 'b', '*', '\\'), (all, key) => {
      const publisher = new Publisher(new EventFilter());
      const channel = `__keyspace@0__:${key}`;
      const counts = all.map(() => 0);
      const expected = all.map(({ kind, name: parts, isClosed }, at) => {
        const name = parts.join('');
        const own = new Subscriptions(publisher, (on) => void (counts[at]! += Number(on === channel)));
        for (const _ of [1, 2]) own.add(kind, name);
        if (isClosed) own.clear();
        return Number(!isClosed && (kind === 'channels' ? name === channel : matchesGlob(name, channel)));
      });
      publisher.changed([changeOf(key), changeOf(key)]);
      t.deepEqual(counts, expected);
    }),
  );
});

test('a change invalidates each connection that read its key once, and each matching BCAST one always', async (t) => {
  const connection = fc.record({ names: fc.array(text('a', 'b')), isBroadcast: fc.boolean(), isStopped: fc.boolean() });
  await fc.assert(
    fc.property(fc.array(connection), text('a', 'b'), (all, key) => {
      const table = new TrackingTable();
      const counts = all.map(() => 0);
      const trackers = all.map(({ names, isBroadcast }, at) => {
        const notify = (keys: readonly Uint8Array[] | null): void => void (counts[at]! += keys!.length);
        const tracker = new ClientCacheTracker(table, notify, { database: 0 }, isBroadcast ? names : undefined);
        for (const name of names) tracker.reads(name);
        return tracker;
      });
      for (const [at, { isStopped }] of all.entries()) if (isStopped) trackers[at]!.stop();
      table.changed([changeOf(key), changeOf(key)]);
      const expected = all.map(({ names, isBroadcast, isStopped }) => {
        if (isStopped) return 0;
        return isBroadcast ? 2 * Number(names.some((name) => key.startsWith(name))) : Number(names.includes(key));
      });
      t.deepEqual(counts, expected);
      for (const tracker of trackers) tracker.stop();
      t.is(table.byStoredKey.size, 0);
    }),
  );
});
