import { setImmediate as turn } from 'node:timers/promises';
import test from 'ava';
import { FolderStamper } from '../../../src/adapters/disk/folder-stamper.js';
import { FOLDER_STAMP_PERIOD_MS } from '../../../src/core/defaults.js';
import { Timeline } from '../../node/timeline.js';

/** Creates a FolderStamper whose identity file writes the test completes manually. */
function rig() {
  const timeline = new Timeline();
  const calls: { resolve: () => void; reject: (error: Error) => void }[] = [];
  const warnings: object[] = [];
  const folder = { stamp: () => new Promise<void>((resolve, reject) => calls.push({ resolve, reject })) };
  const stamper = new FolderStamper(folder, timeline.clock(), { warn: (fields) => warnings.push(fields) });
  return { timeline, calls, warnings, stamper };
}

test('identity file rewrites begin at start(), never overlap, and are retried after a failure', async (t) => {
  const { timeline, calls, warnings, stamper } = rig();
  timeline.advance(FOLDER_STAMP_PERIOD_MS);
  t.is(calls.length, 0);
  stamper.start();
  stamper.start();
  timeline.advance(FOLDER_STAMP_PERIOD_MS);
  t.is(calls.length, 1);
  calls[0]!.reject(new Error('no room'));
  await turn();
  timeline.advance(FOLDER_STAMP_PERIOD_MS);
  t.is(calls.length, 2);
  t.deepEqual(warnings, [{ error: 'Error: no room' }]);
});

test('stop() waits for the identity file rewrite in flight and schedules no more', async (t) => {
  const { timeline, calls, stamper } = rig();
  stamper.start();
  const stopped = stamper.stop();
  t.is(await Promise.race([stopped, turn('waits')]), 'waits');
  calls[0]!.resolve();
  await stopped;
  t.is(timeline.timers, 0);
});
