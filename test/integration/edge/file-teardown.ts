import test from 'ava';

const steps: (() => unknown)[] = [];

/** Takes the place of a test's context for a process that all tests of a file share. */
export const AFTER_FILE = { teardown: (step: () => unknown): void => void steps.push(step) };

test.after.always('the shared processes are stopped', async () => {
  for (const step of steps.toReversed()) await step();
});
