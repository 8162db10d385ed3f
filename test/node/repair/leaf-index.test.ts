import test from 'ava';
import { LEAF_COUNT } from '../../../src/core/repair/merkle-tree.js';
import { LEAF_CACHE_BYTES_MAX, LEAF_CACHE_IDLE_MS, LeafIndex } from '../../../src/node/repair/leaf-index.js';
import type { MetadataChange, Store } from '../../../src/ports/store.js';
import { FakeStore } from '../fake-store.js';
import { Timeline } from '../timeline.js';

const ALL_LEAVES = Array.from({ length: LEAF_COUNT }, (_, leaf) => leaf);

/** Metadata entries reach the store one event loop iteration after a call to `whenWritten`. */
function indexOf(keys: readonly string[]) {
  const timeline = new Timeline();
  const store = new FakeStore(timeline);
  const unwritten: MetadataChange[] = [];
  const seen = { reads: 0, failures: [] as Error[] };
  const metadata: Store['metadata'] = (...asked) => {
    seen.reads += 1;
    store.metadata(...asked);
  };
  const replica = {
    writeMetadata: (entry: MetadataChange) => void unwritten.push(entry),
    whenWritten: (run: () => void) => store.write({ records: [], metadata: unwritten.splice(0) }, run),
  };
  const onFatal = (error: Error): void => void seen.failures.push(error);
  const index = new LeafIndex({ context: { clock: timeline.clock(), replica }, store: { metadata }, onFatal });
  for (const key of keys) index.changed(key, true);
  /** Returns the keys found, or undefined if the lookup did not complete. */
  const listed = (): string[] | undefined => {
    const found: string[] = [];
    let all: string[] | undefined;
    const add = (some: readonly string[], next: () => void): void => {
      found.push(...some);
      next();
    };
    index.keysOf(ALL_LEAVES, add, () => (all = found.sort()));
    timeline.settle();
    return all;
  };
  return { index, listed, seen, store, timeline };
}

test('consecutive Merkle tree comparisons use the cached leaf index, which expires when idle', (t) => {
  const { listed, seen, timeline } = indexOf(['a', 'b']);
  t.deepEqual(listed(), ['a', 'b']);
  const { reads } = seen;
  t.deepEqual(listed(), ['a', 'b']);
  t.is(seen.reads, reads);
  timeline.advance(LEAF_CACHE_IDLE_MS);
  t.deepEqual(listed(), ['a', 'b']);
  t.is(seen.reads, 2 * reads);
});

test('a key added after its part of the leaf index was cached is found exactly once', (t) => {
  const { index, listed } = indexOf(['a']);
  listed();
  index.changed('b', true);
  index.changed('a', false);
  index.changed('a', true);
  t.deepEqual(listed(), ['a', 'b']);
});

test('keys that do not fit in the cache are read from the store on every lookup', (t) => {
  const keys = Array.from({ length: 40 }, (_, at) => String(at).padEnd(LEAF_CACHE_BYTES_MAX / 32, '.')).sort();
  const { listed, seen } = indexOf(keys);
  listed();
  const { reads } = seen;
  t.true(listed()?.join() === keys.join());
  t.true(seen.reads > reads && seen.reads < reads + keys.length / 2);
});

test('a read error is not mistaken for an empty leaf index', (t) => {
  const { listed, seen, store } = indexOf(['a']);
  store.metadataFailure = new Error('a bad sector');
  t.is(listed(), undefined);
  t.is(seen.failures[0], store.metadataFailure);
});
