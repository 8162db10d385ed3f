import type { ServerResponse } from 'node:http';
import { Writable } from 'node:stream';
import test from 'ava';
import { waitUntil } from '../../cluster/processes/wait.js';
import { Console } from '../../src/console/console.js';
import { EventStreams } from '../../src/console/event-streams.js';
import { FakeClock } from '../client/fake-clock.js';
import { depsFor, ScriptedCluster } from './scripted-cluster.js';

const WAIT_MS = 240_000;

/** A response stream that stays open but never drains. */
class DeadEnd extends Writable {
  override _write(): void {
    // Never invoke the callback, so that writes accumulate.
  }
  writeHead(): void {}
}

test('a browser tab that stops reading its event stream is disconnected', async (t) => {
  const cluster = new ScriptedCluster();
  cluster.nodeFaults.set('n1', 'x'.repeat(3_000_000));
  const clock = new FakeClock();
  const console = new Console(depsFor(cluster, clock));
  t.teardown(() => console.close());
  const response = new DeadEnd();
  t.true(new EventStreams(() => console).add(response as unknown as ServerResponse, {}));
  await clock.pass(1_000);
  t.true(await waitUntil(() => response.destroyed, WAIT_MS));
});
