import test from 'ava';
import { cacheBytesHere } from '../../../src/adapters/system/machine-memory.js';

const GIB = 1024 ** 3;

test("the cache size scales with the machine's memory, within bounds", (t) => {
  t.is(cacheBytesHere(8 * GIB), GIB / 2);
  t.is(cacheBytesHere(GIB), GIB / 8);
  t.is(cacheBytesHere(512 * GIB), 4 * GIB);
  t.true(cacheBytesHere() >= GIB / 8 && cacheBytesHere() <= 4 * GIB);
});
