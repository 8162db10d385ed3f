/** Scenarios in which pipelined owner writes to one key overlap other rounds (rules 6f, 9, 13 and 25). */
import type { DirectedScenario } from './directed-scenario.js';

/** Repeats a line, with `$` replaced by 1 to `count`. */
function repeated(count: number, line: string): string {
  return Array.from({ length: count }, (_, index) => line.replaceAll('$', String(index + 1))).join('\n');
}

const SLOW_DISKS = repeated(3, 'slow-disk n$');

export const HOT_KEY_SCENARIOS: readonly DirectedScenario[] = [
  {
    name: 'evicted writes',
    title: 'owner writes evicted from the deduplication window succeed once a write that builds on them is chosen',
    text: `
      z: put x 0 at ALL via n1              => ok linearizable
      cut accept:n1>n2 accept:n1>n3
      ${repeated(100, 'a$: put x $ within 4s minted +$us meanwhile via n1')}
      run 50ms
      heal
      run 2s
      ${repeated(100, 'a$ => ok linearizable replayed')}
      r: get x at ALL via n2                => 100 linearizable
    `,
  },
  {
    name: 'discarded writes',
    title: 'owner writes that a competing round discarded are applied again before newer writes fill the window',
    text: `
      z: put x 0 at ALL via n1              => ok linearizable
      y: put x 0 at ALL via n1              => ok linearizable
      cut n1>n2 n1>n3 n2>n1
      ${repeated(50, 'a$: put x $ within 4s minted +$us meanwhile via n1')}
      c: put x 999 via n2                   => ok linearizable
      heal
      p: get x at ALL via n2                => 999 linearizable
      ${repeated(50, 'b$: put x 100$ within 4s minted +$us meanwhile via n1')}
      run 2s
      ${repeated(50, 'a$ => ok linearizable')}
      ${repeated(50, 'b$ => ok linearizable')}
      r: get x at ALL via n2                => 10050 linearizable
    `,
  },
  {
    name: 'backlog of discarded writes',
    title: 'discarded owner writes need no round for each batch, so slow disks do not make them time out',
    text: `
      z: put x 0 at ALL via n1              => ok linearizable
      y: put x 0 at ALL via n1              => ok linearizable
      cut n1>n2 n1>n3 n2>n1
      ${repeated(200, 'a$: put x $ within 4s minted +$us meanwhile via n1')}
      c: put x 999 via n2                   => ok linearizable
      ${SLOW_DISKS}
      heal
      run 3s
      ${repeated(200, 'a$ => ok linearizable')}
    `,
  },
  {
    name: 'backlog of duplicates',
    title: 'one round answers all queued writes that are duplicates or too old',
    text: `
      history off
      z: put x 0 at ALL via n1              => ok linearizable
      ${repeated(100, 'a$: put x $ within 4s minted +$us meanwhile via n1')}
      run 100ms
      ${SLOW_DISKS}
      ${repeated(100, 'a$ again meanwhile via n2')}
      run 500ms
      a68                                   => TOO_OLD
      a69                                   => ok linearizable replayed
      a100                                  => ok linearizable replayed
    `,
  },
  {
    name: 'backlog of duplicates in the history',
    title: 'one round answers all queued writes that the history holds',
    text: `
      z: put x 0 at ALL via n1              => ok linearizable
      ${repeated(100, 'a$: put x $ within 4s minted +$us meanwhile via n1')}
      run 100ms
      ${SLOW_DISKS}
      ${repeated(100, 'a$ again meanwhile via n2')}
      run 500ms
      ${repeated(100, 'a$ => ok linearizable replayed')}
    `,
  },
  {
    name: 'discarded write that was read',
    title: 'a discarded write whose condition fails on the owner path is unknown, because a read has returned it',
    text: `
      y: put x 0 at ALL via n1              => ok linearizable
      z: put x 0 at ALL via n1              => ok linearizable
      cut n1>n2 n1>n3 n2>n1
      ${repeated(8, 'b$: put x 10$ if y within 4s minted +$us meanwhile via n1')}
      a: put x 1 if z within 4s minted +9us via n1 => waiting
      r: get x at ONE via n1                => 1 eventual
      c: put x 2 via n2                     => ok linearizable
      heal
      run 2s
      b8                                    => CONDITION_FAILED
      a                                     => OUTCOME_UNKNOWN (unknown)
    `,
  },
  {
    name: 'failed takeover',
    title: 'a forwarded write stays unknown if its reply is lost and the local attempt fails',
    text: `
      forwarding on
      z: put x 0 at ALL via n1              => ok linearizable
      cut n1>n2 n3>n2
      a: put x 1 within 600ms via n2        => waiting
      run 1s
      a                                     => OUTCOME_UNKNOWN (unknown)
      r: get x via n1                       => 1 linearizable
    `,
  },
  {
    name: 'other chain',
    title: 'the writes of a new owner do not confirm a discarded write of the previous owner',
    text: `
      z: put x 0 at ALL via n1              => ok linearizable
      cut n1>n2 n1>n3 n2>n1
      a: put x 1 within 4s via n1           => waiting
      ${repeated(3, 'c$: put x 10$ via n2 => ok linearizable')}
      heal
      run 2s
      a                                     => ok linearizable
      r: get x at ALL via n2                => 1 linearizable
    `,
  },
  {
    name: 'repair of a discarded write',
    title: 'a read does not return a minority value because an unrelated write superseded its repair',
    text: `
      z: put x 0 at ALL via n1              => ok linearizable
      cut accept:n1>n2 accept:n1>n3
      a: put x 1 if z within 90ms via n1    => waiting        # accepted at n1 alone
      run 200ms
      heal
      hold accept:n1>n2 accept:n1>n3
      r: get x via n1                       => waiting        # the repair with a is delayed
      cut prepare:n2>n1 accept:n2>n1
      c: put x 2 if z via n2                => ok linearizable
      heal
      run 100ms
      r                                     => 2 linearizable
    `,
  },
];
