/** Without `cursorSecret`, anyone can sign a session token. Its times must affect only the calls of its own session. */
import test from 'ava';
import { hmacCursorSigner } from '../../../src/adapters/system/cursor-signing.js';
import type { Session } from '../../../src/client/session/session.js';
import { SessionTokens } from '../../../src/client/session/session-tokens.js';
import { versionOf } from '../../../src/core/register/version.js';
import { hashOfKey } from '../../../src/core/session/session-token.js';
import { WatchedCluster } from '../watch/watched-cluster.js';
import { POLICIES, SEEDS, trueTimeMs } from './ordinary-calls.js';

const ONE = { level: 'ONE' } as const;
const CALLS: readonly ((session: Session, key: string) => Promise<unknown>)[] = [
  (session, key) => session.get(key, { ...ONE, timeoutMs: 100 }),
  (session, key) => session.put(key, 1, ONE),
  (session, key) => session.create(key, 1),
  (session, key) => session.delete(key, ONE),
  (session, key) => session.increment(key),
];

function tokenOf(key: string, timeMs: number): string {
  const accepted = { time: Math.round(timeMs * 1_000), node: 'n1', incarnation: '00000000000000ee', sub: 0 };
  const state = { accepted, version: versionOf(accepted, 0), absent: false };
  return new SessionTokens(hmacCursorSigner, 'sim', undefined).make(new Map([[hashOfKey(key), state]]));
}

for (const policy of POLICIES)
  test.serial(`under ${policy}, a token from the future makes no later write lose`, async (t) => {
    const cluster = new WatchedCluster(1, policy);
    const [shared, other] = [await cluster.connect(), await cluster.connect()];
    for (let round = 0; round < 5 * SEEDS; round += 1) {
      const key = `own/${round}`;
      const aheadMs = round % 2 === 0 ? cluster.random.between(300, 495) : 10 ** cluster.random.between(2.7, 10);
      const session = shared.session(tokenOf(key, trueTimeMs(cluster) + aheadMs));
      await cluster.settle(Promise.allSettled([CALLS[round % CALLS.length]!(session, key)]));
      await cluster.settle(shared.put('foreign', 'earlier', ONE));
      await cluster.pass(40);
      for (const written of [key, 'foreign']) {
        await cluster.settle(other.put(written, 'later', ONE));
        await cluster.pass(40);
        t.is((await cluster.settle(other.get(written, { level: 'ALL' }))).value, 'later', `${written}, ${aheadMs} ms`);
      }
    }
  });

test.serial("a session's write follows the token's write from a client with a faster clock", async (t) => {
  const cluster = new WatchedCluster(1, 'PA/EL');
  const slow = await cluster.connect(new Set(), { discover: false }, 'n1');
  cluster.sim.node('n2').clock.set(400_000);
  const session = (await cluster.connect(new Set(), { discover: false }, 'n2')).session();
  await cluster.settle(session.put('k', ['first'], ONE));
  const value = ['second'];
  const written = slow.session(session.token).put('k', value, ONE);
  value.push('changed after the call');
  t.false((await cluster.settle(written)).receipt.superseded);
  t.deepEqual((await cluster.settle(slow.get('k', { level: 'ALL' }))).value, ['second']);
});
