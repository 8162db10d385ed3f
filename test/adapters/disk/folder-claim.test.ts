import { setImmediate as turn } from 'node:timers/promises';
import test from 'ava';
import { FolderClaim } from '../../../src/adapters/disk/folder-claim.js';
import { FOLDER_CLAIM_PERIOD_MS } from '../../../src/core/defaults.js';
import { Timeline } from '../../node/timeline.js';

/** On a folder whose claims end when the test says so. */
function rig() {
  const timeline = new Timeline();
  const calls: { resolve: () => void; reject: (error: Error) => void }[] = [];
  const warnings: object[] = [];
  const folder = { claim: () => new Promise<void>((resolve, reject) => calls.push({ resolve, reject })) };
  const claim = new FolderClaim(folder, timeline.clock(), { warn: (fields) => warnings.push(fields) });
  return { timeline, calls, warnings, claim };
}

test('a folder is claimed once its node votes, one claim at a time, and again after one that failed', async (t) => {
  const { timeline, calls, warnings, claim } = rig();
  timeline.advance(FOLDER_CLAIM_PERIOD_MS);
  t.is(calls.length, 0);
  claim.start();
  claim.start();
  timeline.advance(FOLDER_CLAIM_PERIOD_MS);
  t.is(calls.length, 1);
  calls[0]!.reject(new Error('no room'));
  await turn();
  timeline.advance(FOLDER_CLAIM_PERIOD_MS);
  t.is(calls.length, 2);
  t.deepEqual(warnings, [{ error: 'Error: no room' }]);
});

test('a stop waits for the claim under way, and none follows', async (t) => {
  const { timeline, calls, claim } = rig();
  claim.start();
  const stopped = claim.stop();
  t.is(await Promise.race([stopped, turn('waits')]), 'waits');
  calls[0]!.resolve();
  await stopped;
  t.is(timeline.timers, 0);
});
