/**
 * Collects the tests of the files in a batch (test-batches.mjs). AVA requires all tests to be declared in one tick, but
 * a file may await something before it declares its own.
 */
import { setImmediate } from 'node:timers/promises';
import test from 'ava';

/** @typedef {(title: string, implementation: import('ava').ImplementationFn<unknown[]>, ...args: unknown[]) => void} Declare */

/** How long a test may wait for nothing but unreferenced timers, before AVA reports that it never resolved. */
const KEEP_ALIVE_MS = 30_000;

/** @type {(() => void)[]} */
const declarations = [];

/**
 * Returns a replacement for AVA's `test`. All its tests are serial, so that tests of different files never overlap.
 * @param {string} prefix is added to each title
 */
export function deferredTest(prefix) {
  /** @type {(declare: Declare) => Declare} */
  const deferred =
    (declare) =>
    (title, implementation, ...args) =>
      void declarations.push(() => declare(`${prefix} › ${title}`, implementation, ...args));
  const serial = Object.assign(deferred(test.serial), { skip: deferred(test.serial.skip) });
  return Object.assign(serial, { serial });
}

export function declareDeferredTests() {
  const keepAlive = setTimeout(() => undefined, KEEP_ALIVE_MS);
  test.after.always(() => clearTimeout(keepAlive));
  test.beforeEach(async () => {
    keepAlive.refresh();
    // Lets AVA report each result before the next test, which may be a long synchronous one.
    await setImmediate();
  });
  for (const declare of declarations) declare();
}
