import test from 'ava';
import { parseJson } from '../../../src/core/values/json-text.js';
import { fromJson } from '../../../src/core/values/json-value.js';
import { fc } from '../../property-testing.js';

const RUNS = { numRuns: 2_000 };
const REFUSED = { code: 'INVALID_ARGUMENT' };

test('a float is accepted as any language prints it', async (t) => {
  // The last two are ties, which C rounds to the even digit and JavaScript rounds up.
  for (const text of [
    '0.1',
    '1.10',
    '1e3',
    '1.0E23',
    '4.9E-324',
    '0e-999',
    '-0.0',
    '2.9802322387695312e-08',
    '1234567890123456.2',
  ])
    t.is(parseJson(text), Number(text));
  const property = fc.property(fc.double({ noNaN: true, noDefaultInfinity: true }), (float) => {
    const forms = [String(float), float.toExponential(), float.toExponential(16), float.toExponential(18)];
    if (Math.abs(float) < 1e16) forms.push(float.toPrecision(17));
    for (const text of forms) t.true(parseJson(text) === float, text);
  });
  await fc.assert(property, RUNS);
});

test('a decimal of more than 17 digits is refused, and one of up to 15 is accepted', async (t) => {
  const decimal = (minLength: number, maxLength: number): fc.Arbitrary<string> =>
    fc.tuple(fc.array(fc.integer({ min: 1, max: 9 }), { minLength, maxLength }), fc.nat()).map(([digits, point]) =>
      digits
        .map(String)
        .toSpliced(1 + (point % (digits.length - 1)), 0, '.')
        .join(''),
    );
  const property = fc.property(decimal(18, 40), decimal(2, 15), (long, short) => {
    t.throws(() => parseJson(`{"a":[${short},${long}]}`), { ...REFUSED, message: /^value\.a\[1\]: .*as text/ });
    t.is(JSON.stringify(parseJson(`${short}0000000000`)), short);
  });
  await fc.assert(property, RUNS);
});

test('JSON that would be stored with less content is refused, with the path of the part', (t) => {
  for (const [text, problem] of [
    ['9007199254740993.0', /come back as 9007199254740992/],
    ['99999999999999.99', /come back as 99999999999999.98/],
    ['1.000000000000000001e3', /come back as 1000:/],
    ['1e-999', /come back as 0:/],
    ['{"v":1,"\\u0076":2}', /repeats the field "v"/],
    ['{"$undefined":false}', /must hold true/],
    ['{"$map":[[1,"a"],[1,"b"]]}', /distinct keys/],
    ['{"$regexp":["a","g","i"]}', /at most 2/],
    ['{"$date":"2027-01-09T10:00:00.000123Z"}', /"Instant"/],
    ['{"$date":["PlainDate","2027-01-09T10:00"]}', /PlainDate/],
    ['{"$date":["PlainDateTime","2027-01-09T10:00+01:00"]}', /PlainDateTime/],
    ['{"$date":["Instant","2027-01-09T10:00+01:00[Europe/Paris]"]}', /Instant/],
    ['{"$date":["Duration","PT1S",[0,5,0,0]]}', /Duration/],
    ['{"$date":["Now","2027"]}', /Temporal type/],
  ] as const) {
    const { message } = t.throws(() => fromJson(parseJson(`{"z":"{[,","a":[{"v":0},${text}]}`)), REFUSED, text);
    t.regex(message, /^value\.a\[1\]: /);
    t.regex(message, problem);
  }
});
