import test from 'ava';
import { checkOptions, suggestSimilarName } from '../../src/core/options/option-names.js';

const NAMES = { level: true, timeoutMs: true, ttlMs: true, retryBudget: true } as const;

function refusal(options: unknown): string {
  try {
    checkOptions('put', options as { [name in keyof typeof NAMES]: unknown }, NAMES);
    return 'none';
  } catch (error) {
    return (error as Error).message;
  }
}

test('a misspelt option gets a suggestion', (t) => {
  const meant = { ttl: 'ttlMs', TTLMS: 'ttlMs', timeout: 'timeoutMs', tiemoutMs: 'timeoutMs', retry: 'retryBudget' };
  for (const [name, known] of Object.entries(meant)) t.is(suggestSimilarName(name, Object.keys(NAMES)), known, name);
  t.is(refusal({ ttl: 5 }), 'put has no option "ttl": did you mean ttlMs?');
});

test('an unknown option with no close match gets the list of valid ones', (t) => {
  t.is(
    refusal({ consistency: 'ALL' }),
    'put has no option "consistency": the valid options are level, timeoutMs, ttlMs, retryBudget',
  );
});

test('known options may be undefined or inherited, and Object.prototype names are rejected', (t) => {
  t.is(refusal({ level: 'ONE', ttlMs: undefined }), 'none');
  t.is(refusal(Object.create({ level: 'ONE' })), 'none');
  for (const name of ['constructor', 'toString', '__proto__']) {
    t.regex(refusal(JSON.parse(`{"${name}":1}`)), /has no option/, name);
  }
});

test('options must be an object', (t) => {
  for (const options of ['QUORUM', 5, null, true]) t.regex(refusal(options), /must be an object/);
});
