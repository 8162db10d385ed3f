import test from 'ava';
import { formatVersion, parseVersion } from '../../../src/core/register/version.js';
import { entityTag, lastModifiedMs } from '../../../src/edge/gateway/validators.js';

const AT_MS = Date.UTC(2026, 0, 2, 3, 4, 5);
const VERSION = formatVersion({ time: (AT_MS + 250) * 1_000, incarnation: 'aaaaaaaaaaaaaaaa', sub: 0, index: 0 });
const TAG = entityTag(VERSION)!;

test('an entity tag is the version in quotes, and a key that never had a value has none', (t) => {
  t.is(TAG, `"${VERSION}"`);
  t.is(entityTag(undefined), undefined);
});

test('Last-Modified is withheld until no other write can fall in the same second', (t) => {
  t.is(lastModifiedMs(VERSION, AT_MS + 500), undefined);
  t.is(lastModifiedMs(VERSION, AT_MS + 2_999), undefined);
  t.is(lastModifiedMs(VERSION, AT_MS + 3_000), AT_MS);
  t.is(lastModifiedMs(undefined, AT_MS), undefined);
});

test("a version that the key's owner created has no Last-Modified, because its time is that of an earlier write", (t) => {
  const later = formatVersion({ ...parseVersion(VERSION)!, sub: 1 });
  t.is(lastModifiedMs(later, AT_MS + 60_000), undefined);
});
