/** Pub/sub commands for keyspace notifications, and CLIENT TRACKING for client-side caches. */
import { KEY_EVENT_NAMES } from '../../../core/watch/key-events.js';
import type { RedisSession } from '../session.js';
import { canPublishOn, canPublishOnMatch, INVALIDATION_CHANNEL, Subscriptions } from '../pubsub/subscriptions.js';
import { ClientCacheTracker, type Invalidate } from '../pubsub/tracking.js';
import { ErrorReply, OK, PushReply, MultiReply, type RespReply } from '../resp/reply.js';
import type { CommandArgs } from '../resp/command-args.js';
import type { CommandCall, Command } from './command.js';

const CHANNELS_MAX = 10_000;

export const PUBSUB_COMMANDS: readonly Command[] = [
  {
    name: 'SUBSCRIBE',
    arity: -2,
    isBarrier: true,
    duringMulti: 'refused',
    summary: 'Subscribes to keyspace notification channels.',
    run: (call) => runSubscribe(call, 'subscribe'),
  },
  {
    name: 'PSUBSCRIBE',
    arity: -2,
    isBarrier: true,
    duringMulti: 'refused',
    summary: 'Subscribes to channels that match patterns.',
    run: (call) => runSubscribe(call, 'psubscribe'),
  },
  {
    name: 'UNSUBSCRIBE',
    arity: -1,
    duringMulti: 'refused',
    summary: 'Unsubscribes from channels.',
    run: (call) => runUnsubscribe(call, 'unsubscribe'),
  },
  {
    name: 'PUNSUBSCRIBE',
    arity: -1,
    duringMulti: 'refused',
    summary: 'Unsubscribes from patterns.',
    run: (call) => runUnsubscribe(call, 'punsubscribe'),
  },
];

/** Subscribes, and replies only once the change feed is active, so that no later write is missed. */
async function runSubscribe({ words, session }: CommandCall, how: 'subscribe' | 'psubscribe'): Promise<RespReply> {
  const names = latin1ArgsFrom(words, 1);
  const unknown = names.find((name) => !(how === 'subscribe' ? canPublishOn(name) : canPublishOnMatch(name)));
  if (unknown !== undefined)
    throw new ErrorReply(
      `ERR Cannot subscribe to '${unknown}': nothing is published there, and PUBLISH is not supported. For key changes, ` +
        `use __keyspace@0__:KEY, or __keyevent@0__:EVENT with one of ${KEY_EVENT_NAMES.join(', ')}.`,
    );
  const subscriptions = session.subscriptions ?? createSubscriptions(session);
  if (subscriptions.count + names.length > CHANNELS_MAX)
    throw new ErrorReply('ERR too many channels for one connection');
  await session.changeFeed.begun;
  return new MultiReply(
    names.map((name) => {
      // Nothing would end the subscription if the connection has closed meanwhile.
      if (session.subscriptions === subscriptions)
        subscriptions.add(how === 'subscribe' ? 'channels' : 'patterns', name);
      return new PushReply([how, Buffer.from(name, 'latin1'), subscriptions.count]);
    }),
  );
}

function runUnsubscribe({ words, session }: CommandCall, how: 'unsubscribe' | 'punsubscribe'): RespReply {
  const { subscriptions } = session;
  const kind = how === 'unsubscribe' ? 'channels' : 'patterns';
  const names = words.count > 1 ? latin1ArgsFrom(words, 1) : [...(subscriptions?.[kind].keys() ?? [])];
  const replies = names.map((name) => {
    subscriptions?.delete(kind, name);
    return new PushReply([how, Buffer.from(name, 'latin1'), subscriptions?.count ?? 0]);
  });
  if (subscriptions?.count === 0) session.unsubscribe();
  return new MultiReply(replies.length > 0 ? replies : [new PushReply([how, null, subscriptions?.count ?? 0])]);
}

function createSubscriptions(session: RedisSession): Subscriptions {
  const told = (text: string): Uint8Array => Buffer.from(text, 'latin1');
  const subscriptions = new Subscriptions(session.changeFeed.publisher, (channel, payload, pattern) => {
    const found = pattern === undefined ? ['message'] : ['pmessage', told(pattern)];
    session.push(new PushReply([...found, told(channel), told(payload)]));
  });
  session.subscribe(subscriptions);
  return subscriptions;
}

/** CLIENT TRACKING ON|OFF [REDIRECT id] [BCAST] [PREFIX prefix …] */
export async function runClientTracking({ words, session, endpoint }: CommandCall): Promise<RespReply> {
  const how = words.count > 2 ? words.name(2) : '';
  if (how === 'OFF') {
    session.untrack();
    return OK;
  }
  if (how !== 'ON') throw new ErrorReply('ERR syntax error');
  const { redirect, prefixes } = parseTrackingOptions(words);
  const other = redirect === undefined ? undefined : endpoint.sessions.get(redirect);
  if (redirect !== undefined && other === undefined)
    throw new ErrorReply('ERR The client ID you want redirect to does not exist');
  if (other === undefined && session.protocol === 2)
    throw new ErrorReply(
      'ERR RESP2 tracking needs a second connection: use CLIENT TRACKING ON REDIRECT id, or switch with HELLO 3.',
    );
  session.track(
    new ClientCacheTracker(
      session.changeFeed.tracking,
      other === undefined ? pushInvalidator(session) : redirectInvalidator(other),
      session,
      prefixes,
    ),
  );
  await session.changeFeed.begun;
  return OK;
}

function parseTrackingOptions(words: CommandArgs): {
  readonly redirect?: number;
  readonly prefixes?: readonly string[];
} {
  let redirect: number | undefined;
  let isBroadcast = false;
  const prefixes: string[] = [];
  for (let at = 3; at < words.count; at += 1) {
    const option = words.name(at);
    if (option === 'BCAST') isBroadcast = true;
    else if (option === 'REDIRECT' && at + 1 < words.count) redirect = Number(words.text((at += 1)));
    else if (option === 'PREFIX' && at + 1 < words.count) prefixes.push(words.bytes((at += 1)).toString('latin1'));
    else throw new ErrorReply(`ERR CLIENT TRACKING supports REDIRECT, BCAST and PREFIX, not ${option}`);
  }
  if (prefixes.length > 0 && !isBroadcast) throw new ErrorReply('ERR PREFIX option requires BCAST mode to be enabled');
  return {
    ...(redirect === undefined || redirect === 0 ? {} : { redirect }),
    ...(isBroadcast ? { prefixes: prefixes.length > 0 ? prefixes : [''] } : {}),
  };
}

function pushInvalidator(session: RedisSession): Invalidate {
  return (keys) => session.push(new PushReply(['invalidate', keys]));
}

/** Sends invalidations to the REDIRECT connection, if it has subscribed to the invalidation channel. */
function redirectInvalidator(session: RedisSession): Invalidate {
  return (keys) => {
    if (session.subscriptions?.channels.has(INVALIDATION_CHANNEL) === true)
      session.push(new PushReply(['message', INVALIDATION_CHANNEL, keys]));
  };
}

function latin1ArgsFrom(words: CommandArgs, first: number): string[] {
  return Array.from({ length: words.count - first }, (_, index) => words.bytes(index + first).toString('latin1'));
}
