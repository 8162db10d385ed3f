/** Tests that reusing the conversion of a cache hit changes no response. */
import { request as send } from 'node:http';
import { text } from 'node:stream/consumers';
import test from 'ava';
import type { CachedValue } from '../../../src/client/cache/cached-values.js';
import { POLICIES } from '../../../src/core/policy.js';
import { RenderedHits, type RenderedRead } from '../../../src/edge/gateway/cache/rendered-reads.js';
import { fc } from '../../property-testing.js';
import { pumped, served, type Served } from './gateway-rig.js';

const ORIGIN = 'https://app.example';

interface Asked {
  readonly method: string;
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: string;
}

interface Answer {
  readonly status: number | undefined;
  readonly headers: Readonly<Record<string, unknown>>;
  readonly body: string;
}

/** Uses `node:http`, because `fetch` sets Host and cache headers of its own. */
function ask(rig: Served, { method, path, headers, body }: Asked): Promise<Answer> {
  const answer = new Promise<Answer>((resolve, reject) => {
    const request = send(rig.url + path, { method, headers }, (response) => {
      const { statusCode: status, headers: received } = response;
      text(response).then((all) => resolve({ status, headers: { ...received, date: '' }, body: all }), reject);
    });
    request.on('error', reject).end(body);
  });
  return pumped(rig, answer);
}

const rarely = (...values: readonly string[]): fc.Arbitrary<string | undefined> =>
  fc.oneof({ arbitrary: fc.constant(undefined), weight: 7 }, { arbitrary: fc.constantFrom(...values), weight: 1 });

const keys = fc.constantFrom('a', 'b');
const reads = fc.record({
  method: fc.constantFrom('GET', 'GET', 'GET', 'HEAD'),
  key: keys,
  query: rarely('?level=QUORUM', '?unknown', '?'),
  headers: fc.record({
    host: rarely('localhost', 'other.example'),
    origin: rarely(ORIGIN, 'https://other.example'),
    authorization: rarely('Bearer ada:secret'),
    cookie: rarely('a=b'),
    pragma: rarely('no-cache'),
    'cache-control': rarely('no-cache', 'no-store', 'only-if-cached', 'max-age=1', 'max-stale', 'min-fresh=8'),
    'if-none-match': rarely('*', '"other"', 'TAG', 'W/TAG'),
    'if-match': rarely('"other"', 'TAG'),
    'if-modified-since': rarely('Sun, 06 Nov 1994 08:49:37 GMT', 'Sun, 06 Nov 2094 08:49:37 GMT'),
  }),
});
const steps = fc.oneof(
  { arbitrary: reads, weight: 30 },
  { arbitrary: fc.record({ passMs: fc.nat(3_000) }), weight: 6 },
  fc.record({ stored: keys, value: fc.option(fc.uint8Array({ maxLength: 9 }), { freq: 4 }) }),
  {
    arbitrary: fc.record({ put: keys, json: fc.json({ maxDepth: 1 }), ttl: fc.constantFrom('', '?ttlMs=4500') }),
    weight: 2,
  },
  fc.record({ policy: fc.constantFrom(...POLICIES) }),
);

test('a gateway that reuses conversions answers like one that converts every read', async (t) => {
  const start = (): Promise<Served> => served(t, { refreshMs: 3_000, fallbackMs: 20_000 }, [ORIGIN], true);
  const rigs = [await start(), await start()] as const;
  const [reusing, plain] = [rigs[0].client.nearCache!, rigs[1].client.nearCache!];
  const peek = plain.peek.bind(plain);
  plain.peek = (key) => {
    const held = peek(key);
    return held && { ...held, entry: { ...held.entry } };
  };
  const askBoth = async (asked: Asked): Promise<void> => {
    const [one, other] = await Promise.all(rigs.map((rig) => ask(rig, asked)));
    t.deepEqual(one, other, JSON.stringify(asked));
  };
  for (const step of await fc.sample(steps, { numRuns: 500 })) {
    if ('method' in step) {
      const tag = `"${reusing.held(step.key)?.version}"`;
      const given = Object.entries(step.headers).flatMap(([name, value]) =>
        value ? [[name, value.replace('TAG', tag)] as const] : [],
      );
      await askBoth({
        method: step.method,
        path: `/kv/${step.key}${step.query ?? ''}`,
        headers: Object.fromEntries(given),
      });
    } else if ('put' in step) {
      const headers = { 'content-type': 'application/json' };
      await askBoth({ method: 'PUT', path: `/kv/${step.put}${step.ttl}`, headers, body: step.json });
    } else {
      for (const { clock, registers, cluster } of rigs) {
        if ('passMs' in step) await clock.pass(step.passMs);
        else if ('stored' in step) registers.store(step.stored, step.value);
        else {
          Object.assign(cluster, { policy: step.policy, policyEpoch: cluster.policyEpoch + 1 });
          cluster.announce('n1');
          await clock.turn();
        }
      }
    }
  }
  t.deepEqual(rigs[0].collected(), rigs[1].collected());
  t.true(plain.stats.hits > reusing.stats.hits + 50, 'many hits were not decoded again');
});

test('the kept conversions are limited in size', (t) => {
  const hits = new RenderedHits();
  const read = { receipt: { policy: 'PC/EC' } } as RenderedRead;
  const entries = Array.from({ length: 100 }, () => ({}) as CachedValue);
  for (const entry of entries) hits.add(entry, read, 1_000_000);
  t.true(entries.filter((entry) => hits.get(entry, 'PC/EC') !== undefined).length <= 8);
  const huge = {} as CachedValue;
  hits.add(huge, read, 9_000_000);
  t.deepEqual([hits.get(huge, 'PC/EC'), hits.get(entries.at(-1)!, 'PC/EC')], [undefined, read]);
});
