import type { IncomingHttpHeaders } from 'node:http';
import test from 'ava';
import { formatVersion } from '../../../src/core/register/version.js';
import { parseHttpDate } from '../../../src/edge/gateway/http-date.js';
import { failedHeader, preconditionsOf, type ResourceState } from '../../../src/edge/gateway/preconditions.js';
import { served } from './gateway-rig.js';

const AT_MS = Date.UTC(2026, 0, 2, 3, 4, 5);
const NOW_MS = AT_MS + 60_000;
const BALLOT = { time: (AT_MS + 250) * 1_000, incarnation: 'aaaaaaaaaaaaaaaa', sub: 0, index: 0 };
const VALUE = { exists: true, version: formatVersion(BALLOT) };
const DELETED = { ...VALUE, exists: false };
const TAG = `"${VALUE.version}"`;
const date = (ms: number): string => new Date(ms).toUTCString();
const [BEFORE, AT] = [date(AT_MS - 1_000), date(AT_MS)];

function failed(headers: IncomingHttpHeaders, target: ResourceState = VALUE, method = 'GET'): string | undefined {
  const conditions = preconditionsOf({ method, headers }, NOW_MS);
  return conditions && failedHeader(conditions, target, NOW_MS);
}

test('If-Match compares strongly and If-None-Match weakly', (t) => {
  for (const header of [TAG, `"a,b", ${TAG}`, '*']) t.is(failed({ 'if-match': header }), undefined, header);
  for (const header of ['"other"', `W/${TAG}`, VALUE.version]) t.is(failed({ 'if-match': header }), 'If-Match');
  for (const header of [TAG, `W/${TAG}`, `"other", ${TAG}`, '*']) {
    t.is(failed({ 'if-none-match': header }), 'If-None-Match', header);
    t.is(failed({ 'if-none-match': header }, DELETED), undefined, header);
    t.is(failed({ 'if-match': header }, DELETED), 'If-Match', header);
  }
  for (const header of ['"other"', VALUE.version, '']) t.is(failed({ 'if-none-match': header }), undefined, header);
});

test('dates compare by the second, and are ignored where RFC 9110 says so', (t) => {
  t.is(failed({ 'if-unmodified-since': AT }), undefined);
  t.is(failed({ 'if-unmodified-since': BEFORE }), 'If-Unmodified-Since');
  t.is(failed({ 'if-unmodified-since': BEFORE }, DELETED), undefined);
  t.is(failed({ 'if-unmodified-since': BEFORE, 'if-match': TAG }), undefined);
  t.is(failed({ 'if-modified-since': AT }), 'If-Modified-Since');
  t.is(failed({ 'if-modified-since': BEFORE }), undefined);
  t.is(failed({ 'if-modified-since': AT }, VALUE, 'PUT'), undefined);
  t.is(failed({ 'if-modified-since': AT, 'if-none-match': '"other"' }), undefined);
});

test('a value without a known write time counts as just written', (t) => {
  const target = { exists: true, version: formatVersion({ ...BALLOT, sub: 1 }) };
  t.is(failed({ 'if-modified-since': AT }, target), undefined);
  t.is(failed({ 'if-unmodified-since': AT }, target), 'If-Unmodified-Since');
  t.is(failed({ 'if-unmodified-since': date(NOW_MS) }, target), undefined);
});

test('If-Match and If-Unmodified-Since are evaluated before If-None-Match', (t) => {
  t.is(failed({ 'if-match': '"other"', 'if-none-match': TAG }), 'If-Match');
  t.is(failed({ 'if-unmodified-since': BEFORE, 'if-none-match': TAG }), 'If-Unmodified-Since');
  t.is(failed({ 'if-match': TAG, 'if-none-match': TAG }), 'If-None-Match');
});

test('the three HTTP date formats are parsed, and nothing else', (t) => {
  for (const text of ['Sun, 06 Nov 1994 08:49:37 GMT', 'Sunday, 06-Nov-94 08:49:37 GMT', 'Sun Nov  6 08:49:37 1994'])
    t.is(parseHttpDate(text, NOW_MS), Date.UTC(1994, 10, 6, 8, 49, 37), text);
  t.is(parseHttpDate('Friday, 02-Jan-26 03:04:05 GMT', NOW_MS), AT_MS);
  for (const text of ['1', '2026-01-02', `${AT}, ${AT}`, 'Mon, 30 Feb 2026 00:00:00 GMT'])
    t.is(parseHttpDate(text, NOW_MS), undefined, text);
  for (let ms = 0; ms < 4e12; ms += 7_777_777_000) t.is(parseHttpDate(date(ms), NOW_MS), ms);
});

test('If-Match on a read is evaluated against the cluster, not the cache', async (t) => {
  const { ask, registers } = await served(t);
  registers.store('k', Buffer.from('old'));
  const cached = (await ask('/kv/k')).headers.get('etag')!;
  const current = `"${formatVersion(registers.store('k', Buffer.from('new')))}"`;
  t.is(await (await ask('/kv/k', { headers: { 'if-match': current } })).text(), 'new');
  for (const method of ['GET', 'HEAD']) {
    const refused = await ask('/kv/k', { method, headers: { 'if-match': cached } });
    t.deepEqual([refused.status, refused.headers.get('cache-control')], [412, 'no-store']);
  }
  t.is((await ask('/kv/missing', { headers: { 'if-match': '*' } })).status, 404);
});
