import test from 'ava';
import { exitCodeOf } from '../../../chaos/pacelc/exit-code.js';

const served = { verdict: 'valid', availability: 1 } as const;
const refused = { verdict: 'undecided', availability: 0 } as const;

test('a violation outside the measured cells fails the run', (t) => {
  t.is(exitCodeOf({ cells: [served], violations: 1 }), 1);
});

test('a run passes only if some calls were served and every served cell was checked', (t) => {
  t.is(exitCodeOf({ cells: [served, refused], violations: 0 }), 0);
  t.is(exitCodeOf({ cells: [refused], violations: 0 }), 3);
  t.is(exitCodeOf({ cells: [served, { ...refused, availability: 1 }], violations: 0 }), 3);
});
