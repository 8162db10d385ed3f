import test from 'ava';
import { truncateLine, displayValue } from '../../../src/bin/terminal/terminal-text.js';

test('a line is truncated to the terminal width without splitting a character', (t) => {
  t.is(truncateLine('12345', 5), '12345');
  t.is(truncateLine('123456', 5), '1234…');
  t.is(truncateLine('123😀56', 5), '123…');
});

test('text for a terminal ends with a newline and is truncated if very long', (t) => {
  t.deepEqual(displayValue('hello'), { text: 'hello\n', note: undefined });
  t.deepEqual(displayValue('two\nlines\n'), { text: 'two\nlines\n', note: undefined });
  const long = displayValue('x'.repeat(1_000_000));
  t.true(long.text.length < 100_000);
  t.regex(long.note!, /of 1000000 characters/);
});

test('a value with control characters is not printed on a terminal', (t) => {
  t.is(displayValue(Buffer.from('naïve\ttext')).text, 'naïve\ttext\n');
  for (const value of [Buffer.from([0xff, 0xd8]), Buffer.from('\u001b[2J'), '\u001b[2J', Buffer.from([0])]) {
    const { text, note } = displayValue(value);
    t.is(text, '');
    t.regex(note!, new RegExp(`^${value.length} bytes that are not plain text`));
  }
});
