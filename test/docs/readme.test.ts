import test from 'ava';
import { FRESH_CLONE_STEPS } from '../integration/install/readme-steps.js';
import { commandsIn, README, transcriptOf } from './readme.js';

test('the README walk-through has a step for every command in the README, and no other', (t) => {
  t.deepEqual(
    commandsIn(README).sort(),
    [...FRESH_CLONE_STEPS.keys()].sort(),
    'Update test/integration/install/readme-steps.ts.',
  );
});

test('commands are found in order in shell blocks, transcripts, text and tables', (t) => {
  const markdown = [
    ...['```sh', '# a comment', 'make   # builds', '```'],
    'Run `curl localhost`, then `make`, but not `opId`.',
    ...['```js', 'console.log(`not a command`);', '```'],
    ...['```', '$ ls -l', 'total 0', '```'],
    '| `npx fulcrum chaos partition "n1 \\| n2"` | `curl localhost` |',
  ].join('\n');
  t.deepEqual(commandsIn(markdown), ['make', 'curl localhost', 'ls -l', 'npx fulcrum chaos partition "n1 | n2"']);
});

test('a transcript is listed by its first command, and keeps repeated commands with their output', (t) => {
  const markdown = ['```', '$ ls', '$ touch a b', '$ ls', 'a', 'b', '```'].join('\n');
  t.deepEqual(commandsIn(markdown), ['ls']);
  t.deepEqual(transcriptOf(markdown, 'ls'), [
    { command: 'ls', output: '' },
    { command: 'touch a b', output: '' },
    { command: 'ls', output: 'a\nb\n' },
  ]);
});
