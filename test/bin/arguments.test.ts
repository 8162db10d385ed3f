import test from 'ava';
import { parsePolicy } from '../../src/bin/arguments.js';

test('a policy is accepted in the usual spellings', (t) => {
  for (const text of ['PC/EC', 'pc/ec', 'pc-ec', 'Pc_Ec', 'pcec']) t.is(parsePolicy(text), 'PC/EC');
  t.throws(() => parsePolicy('pc-ex'), { message: /one of PC\/EC/ });
});

test('the policy names AP and CP are rejected with the two matching PACELC policies', (t) => {
  t.throws(() => parsePolicy('AP'), { message: /PA\/EC .* PA\/EL/ });
  t.throws(() => parsePolicy('cp'), { message: /PC\/EC .* PC\/EL/ });
});
