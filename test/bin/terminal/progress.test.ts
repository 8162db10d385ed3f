import test from 'ava';
import { startProgress } from '../../../src/bin/terminal/progress.js';

test.serial('a progress bar that has not moved shows no estimate of the time left', (t) => {
  const { isTTY, columns } = process.stderr;
  let shown = '';
  const write = (text: string): boolean => Boolean((shown += text));
  Object.assign(process.stderr, { isTTY: true, columns: 200, write });
  try {
    const progress = startProgress('waiting', 3, 'nodes');
    progress.update(0);
    progress.stop();
  } finally {
    Object.assign(process.stderr, { isTTY, columns });
    Reflect.deleteProperty(process.stderr, 'write');
  }
  t.regex(shown, /0 of 3 nodes {2}\? left/);
  t.notRegex(shown, /[A-Z]s left/);
});
