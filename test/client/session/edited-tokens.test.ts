/** A session shares its client's connections and back end, so a signed token must not put just anything in a request. */
import test from 'ava';
import { hmacCursorSigner } from '../../../src/adapters/system/cursor-signing.js';
import { decodeClientFrame, encodeRequests } from '../../../src/adapters/wire/pipe-frames.js';
import { SessionTokens } from '../../../src/client/session/session-tokens.js';
import { FulcrumError } from '../../../src/core/errors.js';
import { BALLOT_TIME_MAX } from '../../../src/core/register/ballot.js';
import type { MutateRequest } from '../../../src/core/requests/request.js';
import { hashOfKey, type SeenKeyState } from '../../../src/core/session/session-token.js';
import { fc } from '../../property-testing.js';
import { answersAfter, connected, settled } from '../client-fixture.js';

const incarnation = '00000000000000ee';
const time = fc.oneof(fc.integer({ min: 1 }), fc.double(), fc.constantFrom(NaN, -1, 0.5, Infinity, 2 ** 53));
const sub = fc.oneof(fc.nat(3), fc.nat(2 ** 32 - 1));
const seenState = fc.record({
  accepted: fc.record({ time, node: fc.string({ unit: 'binary' }), incarnation: fc.constant(incarnation), sub }),
  version: fc.record({ time, incarnation: fc.constant(incarnation), sub, index: fc.nat(0xffff) }),
  absent: fc.boolean(),
});

function tokenOf(cluster: string, state: SeenKeyState): string {
  return new SessionTokens(hmacCursorSigner, cluster, undefined).make(new Map([[hashOfKey('k'), state]]));
}

test('a token is refused, or its state is in a frame that a node can decode', async (t) => {
  const tokens = new SessionTokens(hmacCursorSigner, 'shop', undefined);
  const outcomes = new Set<string>();
  const property = fc.property(seenState, (state) => {
    try {
      const after = tokens.read(tokenOf('shop', state)).get(hashOfKey('k'));
      const request = { kind: 'get', key: 'k', level: 'ONE', allowStale: false, timeoutMs: 1, after } as const;
      decodeClientFrame(encodeRequests([{ id: 1, request }]));
      outcomes.add('sent');
    } catch (error) {
      if (!(error instanceof FulcrumError && error.message.includes('session token is invalid'))) throw error;
      outcomes.add('refused');
    }
  });
  await fc.assert(property, { numRuns: 500 });
  t.deepEqual([...outcomes].sort(), ['refused', 'sent']);
});

test('a write carries no far-future ballot from a token, which Cassandra would store as its timestamp', async (t) => {
  const here = await connected({ policy: 'PA/EL' });
  answersAfter(here, { n1: 0, n2: 0, n3: 0 });
  const accepted = { time: BALLOT_TIME_MAX, node: 'n1', incarnation, sub: 0 };
  const token = tokenOf(here.cluster.name, { accepted, version: { ...accepted, index: 0 }, absent: false });
  await settled(here, here.client.session(token).put('k', 1));
  await settled(here, here.client.session(token).delete('k'));
  t.deepEqual(
    here.cluster.received.map(({ request }) => (request as MutateRequest).above),
    [undefined, undefined],
  );
});
