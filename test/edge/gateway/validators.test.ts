import test from 'ava';
import { FulcrumError } from '../../../src/core/errors.js';
import { formatVersion } from '../../../src/core/register/version.js';
import { entityTag, expectedVersion, isNotModified, lastModifiedMs } from '../../../src/edge/gateway/validators.js';

const AT_MS = Date.UTC(2026, 0, 2, 3, 4, 5);
const VERSION = formatVersion({ time: (AT_MS + 250) * 1_000, incarnation: 'aaaaaaaaaaaaaaaa', sub: 0, index: 0 });
const TAG = entityTag(VERSION)!;
const date = (ms: number): string => new Date(ms).toUTCString();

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

test('If-None-Match matches strong tags, weak tags, lists and *', (t) => {
  for (const header of [TAG, `W/${TAG}`, `"other", ${TAG}`, '*'])
    t.true(isNotModified({ 'if-none-match': header }, TAG, undefined), header);
  for (const header of ['"other"', VERSION, ''])
    t.false(isNotModified({ 'if-none-match': header }, TAG, AT_MS), header);
  t.false(isNotModified({ 'if-none-match': '*' }, undefined, undefined));
});

test('If-Modified-Since matches any date at or after the modification', (t) => {
  t.true(isNotModified({ 'if-modified-since': date(AT_MS) }, TAG, AT_MS));
  t.true(isNotModified({ 'if-modified-since': date(AT_MS + 60_000) }, TAG, AT_MS));
  t.false(isNotModified({ 'if-modified-since': date(AT_MS - 1_000) }, TAG, AT_MS));
  t.false(isNotModified({ 'if-modified-since': 'yesterday' }, TAG, AT_MS));
  t.false(isNotModified({ 'if-modified-since': date(AT_MS) }, TAG, undefined), 'Last-Modified is still withheld');
});

test('If-None-Match takes precedence over If-Modified-Since', (t) => {
  t.false(isNotModified({ 'if-none-match': '"other"', 'if-modified-since': date(AT_MS) }, TAG, AT_MS));
});

test('If-Match expects a version, and If-None-Match: * expects an absent key', (t) => {
  t.is(expectedVersion({ 'if-match': TAG }), VERSION);
  t.is(expectedVersion({ 'if-none-match': '*' }), 'absent');
  t.is(expectedVersion({}), undefined);
});

test('unsupported write preconditions are rejected rather than ignored', (t) => {
  for (const headers of [
    { 'if-match': '*' },
    { 'if-match': `W/${TAG}` },
    { 'if-match': `${TAG}, "other"` },
    { 'if-match': '"not a version"' },
    { 'if-none-match': TAG },
    { 'if-match': TAG, 'if-none-match': '*' },
  ])
    t.is(t.throws(() => expectedVersion(headers), { instanceOf: FulcrumError }).code, 'INVALID_ARGUMENT');
});
