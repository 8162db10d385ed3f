/** Scenarios S20 to S22: a transaction finishes or fails definitely, and leaves no key locked. */
import type { DirectedScenario } from './directed-scenario.js';
import { BOTH_ZERO } from './transaction-setups.js';

/** A transaction holds x and five more keys, and cannot validate y. */
const SIX_LOCKED = `
      nodes 4${BOTH_ZERO}
      hold forward:n4>n2
      a: atomic x=1 y?w wide slot n4,n2,n3 via n4 => waiting`;

export const PROGRESS_SCENARIOS: readonly DirectedScenario[] = [
  {
    name: 'S20',
    title: 'a wide transaction cancels a younger attempt, which then commits too',
    text: `${SIX_LOCKED}
      b: atomic x=2 wide minted -200ms via n3
      run 60ms
      b                                     => ok linearizable
      heal
      run 100ms
      a                                     => ok linearizable
      r: get x via n1                       => 1 linearizable
    `,
  },
  {
    name: 'S20 younger',
    title: 'a wide transaction waits for an older attempt',
    text: `${SIX_LOCKED}
      b: atomic x=2 wide via n3
      run 60ms
      b                                     => waiting
      heal
      run 100ms
      r: get x via n1                       => 2 linearizable
    `,
  },
  {
    name: 'S21',
    title: 'a transaction whose slot has no majority locks nothing',
    text: `
      nodes 5${BOTH_ZERO}
      crash n4 n5
      run 2s
      cut release:n3>n1
      a: atomic x=1 y=1 slot n3,n4,n5 via n3 => UNAVAILABLE
      locked                                => none
      s: snapshot x y slot n3,n4,n5 via n3  => 0 0 linearizable
    `,
  },
  {
    name: 'S21 while locking',
    title: 'a transaction whose slot loses its majority before the commit releases its keys',
    text: `
      nodes 5${BOTH_ZERO}
      hold lock:n3>n2
      a: atomic x=1 y=1 slot n3,n4,n5 via n3 => waiting
      crash n4 n5
      run 2s
      heal
      run 200ms
      a                                     => UNAVAILABLE
      locked                                => none
    `,
  },
  {
    name: 'forwarded write behind a lock',
    title: 'a replica does not take over a forwarded write that waits for a lock',
    text: `${SIX_LOCKED}
      cut prepare:n2>n1 prepare:n2>n3 prepare:n3>n1 prepare:n3>n2 # only n1 can run a write
      b: put x 2 within 220ms via n3        => waiting
      run 70ms
      c: put x 3 via n3 meanwhile
      heal forward:n4>n2
      run 50ms
      b                                     => ok linearizable
      c                                     => ok linearizable
    `,
  },
  {
    name: 'resumed write',
    title: 'a write that has waited for a lock may finish after its deadline',
    text: `${SIX_LOCKED}
      b: put x 2 within 200ms via n1        => waiting
      run 50ms
      hold accept:n1>n2 accept:n1>n3
      heal forward:n4>n2
      run 130ms
      heal
      run 20ms
      b                                     => ok linearizable
    `,
  },
  {
    name: 'S22',
    title: 'a transaction that gets its last lock just before its deadline fails definitely',
    text: `${BOTH_ZERO}
      hold lock:n3>n2 accept:n3>n1 accept:n3>n2
      a: atomic x=1 y=1 within 1s via n3    => waiting
      run 880ms
      heal lock:n3>n2
      run 200ms
      a                                     => TIMEOUT
      heal
      r: get x via n1                       => 0 linearizable
    `,
  },
];
