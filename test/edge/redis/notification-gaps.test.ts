import test from 'ava';
import type { KeyListener } from '../../../src/client/watch/key-listener.js';
import { replyText } from './raw-redis.js';
import { startTestEndpoint } from './redis-rig.js';

const disconnects = test.macro(async (t, command: string, interrupt: (listener: KeyListener) => void) => {
  const { redis, store } = await startTestEndpoint(t);
  const following = new Promise<KeyListener>((resolve) => {
    store.subscribeToKeys = (listener) => {
      listener.missed();
      resolve(listener);
      return () => undefined;
    };
  });
  await redis.say('HELLO 3');
  await redis.say(command);
  interrupt(await following);
  t.regex(replyText(await redis.next()), /^-ERR Notifications stopped/);
  await redis.ended;
});

const fail = (listener: KeyListener): void => listener.failed?.(new Error('too few nodes'));

test('a Redis subscriber is disconnected if key notifications were missed', disconnects, 'PSUBSCRIBE *', (listener) =>
  listener.missed(),
);
test('a Redis subscriber is disconnected if the feed of key changes fails', disconnects, 'PSUBSCRIBE *', fail);
test(
  'a CLIENT TRACKING connection is closed if the feed of key changes fails',
  disconnects,
  'CLIENT TRACKING ON',
  fail,
);
