/** Fails each call that opens or syncs a file of a running store in turn. */
import test from 'ava';
import { canAttach, workloadRunner } from './injected-workload.js';

const traced = canAttach ? test.serial : test.serial.skip;
/** More than the calls of one thread that open a file while the store reopens. */
const REOPENING_CALLS = 70;

traced('the store recovers from EMFILE in any call that opens a file', async (t) => {
  const run = await workloadRunner(t);
  const injected: string[] = [];
  for (let when = 1; ; when += 1) {
    const outcome = await run('openat', 'EMFILE', when);
    if (outcome.injected.length === 0) break;
    t.like(outcome, { fatal: undefined, wrong: { length: 0 } }, outcome.injected.join('\n'));
    injected.push(...outcome.injected);
  }
  for (const file of [/store\/\d+\.log/, /\.ldb/, /\.val/]) t.regex(injected.join('\n'), file);
});

// The main thread's calls come in a different order in each run, so counting them can miss this one.
traced('the store recovers from EMFILE when it adds a segment to the write-ahead log', async (t) => {
  const run = await workloadRunner(t);
  const outcome = await run('openat', 'EMFILE', 1, ['log/001.log', 'log/002.log', 'log/003.log']);
  t.regex(outcome.injected.join('\n'), /log\/\d+\.log/);
  t.like(outcome, { fatal: undefined, wrong: { length: 0 } });
});

traced('the store recovers from a second EMFILE while it reopens', async (t) => {
  const run = await workloadRunner(t);
  const injected: string[] = [];
  for (let step = 1; step <= REOPENING_CALLS; step += 1) {
    // The second call of the thread pool creates a value file.
    const outcome = await run('openat', 'EMFILE', `2..${2 + step}+${step}`);
    t.like(outcome, { fatal: undefined, wrong: { length: 0 } }, outcome.injected.join('\n'));
    injected.push(...outcome.injected);
  }
  for (const file of [/CURRENT/, /MANIFEST/, /undo/]) t.regex(injected.join('\n'), file);
});

for (const call of ['fdatasync', 'fsync'])
  traced(`a failed ${call} is never repeated, and loses no acknowledged write`, async (t) => {
    const run = await workloadRunner(t);
    let fatal = 0;
    for (let when = 1; ; when += 1) {
      const outcome = await run(call, 'EIO', when);
      if (outcome.injected.length === 0) break;
      t.like(outcome, { stalls: { length: 0 }, wrong: { length: 0 } }, outcome.injected.join('\n'));
      // The workload may end before it notices a failure in the last background compaction.
      if (outcome.fatal !== undefined) fatal += 1;
    }
    t.true(fatal > 0);
  });
