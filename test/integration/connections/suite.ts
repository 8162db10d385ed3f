/** Runs the SDK conformance suite through one way of connecting to a cluster. */
import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import test from 'ava';
import { connect, type ConnectOptions } from '../../../src/index.js';
import type { Connect } from '../engines/cases.js';
import { collectionCalls } from '../engines/collections.js';
import { keyCalls } from '../engines/keys.js';
import { rangeCalls } from '../engines/ranges.js';
import { nativeCases, refusedWatchCases, watchCases } from './native-cases.js';

const CLOSE_APP = fileURLToPath(new URL('./close-app.js', import.meta.url));

/** Starts a cluster and returns the client options for connecting to it. `onEnd` registers cleanup. */
type SetUp = (onEnd: (cleanUp: () => unknown) => void) => Promise<ConnectOptions>;

interface CloseReport {
  readonly outcomes: Record<string, string>;
  readonly written: number;
  readonly leaseEnded: boolean;
}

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
    const client = await connect({ ...target, ...options });
    t.teardown(() => client.close());
    return client;
  };

  for (const [title, run] of Object.entries({
    ...keyCalls,
    ...rangeCalls,
    ...collectionCalls,
    ...nativeCases,
    ...(watches ? watchCases : refusedWatchCases),
  }))
    test.serial(title, (t) => run(t, open));

  test.serial(
    'close() settles every feature in use, reports writes truthfully and lets the process exit',
    async (t) => {
      const args = [CLOSE_APP, JSON.stringify(target), String(watches)];
      const { stdout } = await promisify(execFile)(process.execPath, args, { timeout: 120_000 });
      const { outcomes, written, leaseEnded } = JSON.parse(stdout) as CloseReport;
      for (const [feature, outcome] of Object.entries(outcomes)) t.regex(outcome, /^(ok|refused)$/, feature);
      t.like(outcomes, { get: 'ok', put: 'ok', idempotentPut: 'ok', watch: 'ok', lock: 'refused' });
      t.true(leaseEnded);
      const db = await open(t);
      for (const feature of ['put', 'update', 'collection', 'session'])
        t.is((await db.get(`close/${feature}`)).found, outcomes[feature] === 'ok', feature);
      const stored = await db.getMany(Array.from({ length: 600 }, (_, index) => `close/batch/${index}`));
      t.is(stored.filter(({ result }) => result?.found).length, written);
    },
  );
}
