import test from 'ava';
import { fromValueText, previewOf, toValueText } from '../../src/console/keys/value-text.js';
import { toJson } from '../../src/core/values/json-value.js';

test('saving an unedited value keeps its type and content', (t) => {
  const values = [
    '',
    '12',
    12,
    null,
    'a\r\nb',
    '\ufeffa',
    2n ** 70n,
    new Date(5),
    new Map([[1, [true]]]),
    Buffer.from('\ufeffé'),
    Buffer.from([0, 255]),
  ];
  for (const value of values) {
    const editable = toValueText(value);
    t.false(editable.text.includes('\r'));
    t.deepEqual(toJson(fromValueText(editable)), toJson(value));
  }
});

test('a preview is short and readable', (t) => {
  t.is(previewOf(Buffer.from('from Redis')), 'from Redis');
  t.is(previewOf('x'.repeat(1_000_000)), `${'x'.repeat(200)}…`);
});
