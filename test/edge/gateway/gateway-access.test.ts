import test from 'ava';
import { accessRefusal } from '../../../src/edge/gateway/gateway-access.js';
import { buildHostAllowlist } from '../../../src/edge/host-allowlist.js';

const OWN = buildHostAllowlist('127.0.0.1', []);

test('the gateway accepts only IP addresses and its own names as Host', (t) => {
  for (const host of ['localhost:7700', '127.0.0.1:1', '[::1]:7700', 'LOCALHOST', '10.0.0.5:7700', undefined])
    for (const names of [OWN, buildHostAllowlist('0.0.0.0', [])])
      t.is(accessRefusal(names, 'GET', { host }), undefined, host);
  for (const host of ['evil.example', 'localhost.evil.example:7700', '127.0.0.1.evil.example', '10.0.0.5.', ' '])
    for (const names of [OWN, buildHostAllowlist('0.0.0.0', [])])
      t.is(accessRefusal(names, 'GET', { host })?.status, 421, host);
});

test('additional host names can be allowed', (t) => {
  for (const at of ['127.0.0.1', '0.0.0.0']) {
    t.is(accessRefusal(buildHostAllowlist(at, ['KV.example']), 'GET', { host: 'kv.example:80' }), undefined);
    t.is(accessRefusal(buildHostAllowlist(at, ['kv.example']), 'GET', { host: 'anything' })?.status, 421);
  }
});

test('cross-site writes are rejected', (t) => {
  const host = 'localhost:7700';
  const refused = (headers: object): boolean => accessRefusal(OWN, 'POST', { host, ...headers })?.status === 403;
  t.true(refused({ origin: 'https://evil.example' }));
  t.true(refused({ origin: 'null' }));
  t.true(refused({ origin: 'http://localhost:9999' }), 'another port is another site');
  t.true(refused({ 'sec-fetch-site': 'cross-site' }));
  t.false(refused({ origin: 'http://localhost:7700', 'sec-fetch-site': 'same-origin' }));
  t.false(refused({}), 'non-browser clients send no Origin');
  t.is(
    accessRefusal(OWN, 'GET', { host, origin: 'https://evil.example' }),
    undefined,
    'the same-origin policy already protects reads',
  );
});
