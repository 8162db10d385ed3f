import test from 'ava';
import { ageAllowedMs, directivesOf } from '../../../src/edge/gateway/cache-directives.js';

const FRESH_MS = 10_000;
const allowed = (header: string | undefined, pragma?: string): number | undefined =>
  ageAllowedMs(directivesOf(header, pragma), FRESH_MS);

test('a request without age directives sets no age limit', (t) => {
  t.is(allowed(undefined), undefined);
  t.is(allowed('no-transform'), undefined);
});

test('no-cache forces revalidation, and Pragma applies only without Cache-Control', (t) => {
  t.is(allowed('no-cache'), 0);
  t.is(allowed(undefined, 'no-cache'), 0);
  t.is(allowed('max-age=3', 'no-cache'), 3_000);
});

test('max-age can shorten the freshness lifetime but not extend it', (t) => {
  t.is(allowed('max-age=3'), 3_000);
  t.is(allowed('max-age=0'), 0);
  t.is(allowed('max-age=60'), FRESH_MS);
});

test('min-fresh lowers the allowed age, and max-stale raises or removes the limit', (t) => {
  t.is(allowed('min-fresh=4'), 6_000);
  t.is(allowed('min-fresh=40'), 0);
  t.is(allowed('max-stale=5'), 15_000);
  t.is(allowed('max-stale'), Infinity);
  t.is(allowed('max-age=2, max-stale=5'), 2_000);
  t.is(allowed('max-age=12, max-stale'), 12_000);
  t.is(allowed('max-age=60, max-stale=5'), 15_000);
});

test('parsing ignores case, quotes, duplicates and malformed directives', (t) => {
  t.is(allowed('Max-Age="3"'), 3_000);
  t.is(allowed('max-age=3, max-age=9'), 3_000);
  t.is(allowed('max-age=-3'), undefined);
  t.is(allowed('max-age=soon, ,;,=5'), undefined);
  t.like(directivesOf('no-store, only-if-cached'), { noStore: true, onlyIfCached: true, noCache: false });
});
