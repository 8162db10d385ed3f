/** Only PC/EC has no last-writer-wins writes, so only there may a transaction's receipt say `linearizable`. */
import test from 'ava';
import { POLICIES } from '../../src/core/policy.js';
import { expectedOf, runScenario } from './scenarios/scenario.js';

function scenario(title: string, text: string): void {
  test(title, (t) => {
    t.is(runScenario(text), expectedOf(text));
  });
}

for (const policy of ['PC/EL', 'PA/EL'])
  scenario(
    `under ${policy}, a commit that loses a write to an earlier put does not claim to be linearizable`,
    `
      policy ${policy}
      forwarding on
      z: atomic x=0 y=0 via n3              => ok quorum
      hold lock:n3>n2
      a: atomic x=1 y=1 via n3              => waiting
      locked                                => x
      b: put x 9 at ONE via n1              => ok eventual
      r: get y via n2                       => 0 quorum     # so the commit follows the put
      heal
      run 100ms
      a                                     => ok quorum
      s: snapshot x y via n1                => 9 1 quorum
    `,
  );

for (const policy of ['PA/EC', 'PA/EL'])
  scenario(
    `under ${policy}, a commit that misses a put on the minority side does not claim to be linearizable`,
    `
      policy ${policy}
      z: put x 0 if absent at ALL via n1    => ok linearizable
      v: atomic y=0 via n1                  => ok quorum
      cut n1>n3 n3>n1 n2>n3 n3>n2
      run 2s
      b: put x 9 via n3                     => ok eventual
      a: atomic x?z y=1 slot n1 via n1      => ok quorum
      s: snapshot x y via n1                => 0 1 quorum
    `,
  );

for (const policy of POLICIES) {
  const guarantee = policy === 'PC/EC' ? 'linearizable' : 'quorum';
  scenario(
    `under ${policy}, transactions say ${guarantee}, and a conditional write says linearizable`,
    `
      policy ${policy}
      z: put x 0 if absent via n1           => ok linearizable
      v: validate x?z via n3                => ok ${guarantee}
      a: atomic x?z y=1 via n3              => ok ${guarantee}
      s: snapshot x y via n3                => 0 1 ${guarantee}
      crash n2
      run 2s
      b: atomic x=2 y=2 via n3              => ok ${guarantee}
    `,
  );
}
