/** The SDK conformance suite, which runs against every engine that `connect` supports. */
import type { TestFn } from 'ava';
import type { Connect } from './cases.js';
import { collectionCalls } from './collections.js';
import { keyCalls } from './keys.js';
import { rangeCalls } from './ranges.js';
import { counterCalls } from './counters.js';
import { bulkCalls } from './bulk.js';

/** Registers the suite for one engine. Pass a skipping `test` function if the engine is unavailable. */
export function testCalls(engine: string, test: TestFn, connect: Connect): void {
  for (const [title, run] of Object.entries({
    ...keyCalls,
    ...rangeCalls,
    ...collectionCalls,
    ...counterCalls,
    ...bulkCalls,
  }))
    test(`${engine}: ${title}`, (t) => run(t, connect));
}
