/** Runs the SDK conformance suite through one way of connecting to a cluster. */
import test from 'ava';
import { connect, type ConnectOptions } from '../../../src/index.js';
import type { Connect } from '../engines/cases.js';
import { collectionCalls } from '../engines/collections.js';
import { keyCalls } from '../engines/keys.js';
import { rangeCalls } from '../engines/ranges.js';
import { closeCase } from './close-case.js';
import { nativeCases, refusedWatchCases, watchCases } from './native-cases.js';

/** Starts a cluster and returns the client options for connecting to it. `onEnd` registers cleanup. */
type SetUp = (onEnd: (cleanUp: () => unknown) => void) => Promise<ConnectOptions>;

/** `watches: false` expects watches to fail, because they need a connection to a majority of the nodes. */
export function testConnectionMode(setUp: SetUp, { watches = true } = {}): void {
  const cleanUps: (() => unknown)[] = [];
  let target: ConnectOptions;
  test.before(async () => {
    target = await setUp((cleanUp) => cleanUps.unshift(cleanUp));
  });
  test.after.always(async () => {
    for (const cleanUp of cleanUps) await cleanUp();
  });

  const open: Connect = async (t, options) => {
    const client = await connect({ timeoutMs: 30_000, ...target, ...options });
    t.teardown(() => client.close());
    return client;
  };

  for (const [title, run] of Object.entries({
    ...keyCalls,
    ...rangeCalls,
    ...collectionCalls,
    ...nativeCases,
    ...(watches ? watchCases : refusedWatchCases),
    ...closeCase(() => target, watches),
  }))
    test.serial(title, (t) => run(t, open));
}
