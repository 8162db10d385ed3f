/** Scenarios for write-ahead log (WAL) recovery when the record store lags behind. */
import type { DirectedScenario } from './directed-scenario.js';

export const LOG_SCENARIOS: readonly DirectedScenario[] = [
  {
    name: 'log ahead of its store',
    title: 'unflushed WAL entries are kept and replayed in order after a crash',
    text: `
      z: put x 0 at ALL via n1              => ok linearizable
      stuck-store n1
      a: put x 1 via n1                     => ok linearizable
      b: put x 2 via n1                     => ok linearizable
      c: put x 3 via n1                     => ok linearizable
      d: put x 4 via n1                     => ok linearizable
      e: put x 5 via n1                     => ok linearizable # n1's WAL is full; n2 and n3 form the majority
      crash n1
      working-store n1
      start n1
      r: get x at ALL via n1                => 5 linearizable
    `,
  },
  {
    name: 'replay of one key',
    title: 'the writes of a key since the last checkpoint are replayed in order',
    text: `
      segments large
      a: put x 1 at ALL via n1              => ok linearizable
      b: put x 2 at ALL via n1              => ok linearizable
      c: put x 3 at ALL via n1              => ok linearizable
      crash n1 n2 n3
      start n1 n2 n3
      r: get x at ALL via n1                => 3 linearizable
    `,
  },
  {
    name: 'crash after a copy',
    title: 'a node finds the records of a bulk copy after a crash, although its WAL lacks them',
    text: `
      nodes 4
      segments large
      a: put x 1 at ALL via n1              => ok linearizable
      run 11s                               # n4 saves its key filter
      m: remove n3 via n1                   => taken on
      run 2s
      crash n4
      start n4
      run 2s
      r: get x at ALL via n4                => 1 linearizable
    `,
  },
  {
    name: 'crash during a copy',
    title: 'a copied record that never reached the store is copied again',
    text: `
      nodes 4
      a: put x 1 at ALL via n1              => ok linearizable
      cut repair:n4>n1 repair:n4>n2 repair:n4>n3
      m: remove n3 via n1                   => taken on
      run 22s                               # n4 saves its summary for the new layout
      stuck-store n4
      heal
      run 6s
      crash n4
      working-store n4
      start n4
      run 9s
      members                               => n1 voting, n2 voting, n4 voting
      r: get x at ALL via n4                => 1 linearizable
    `,
  },
  {
    name: 'saved indexes',
    title: 'the key filter and the Merkle trees cover the keys written before and after the last checkpoint',
    text: `
      run 11s                               # a checkpoint saves the snapshots
      a: put x 1 at ALL via n1              => ok linearizable
      run 11s                               # the next one saves the deltas
      crash n1
      start n1
      run 1s
      stuck-store n1
      b: put x 2 via n2                     => ok linearizable
      crash n1
      working-store n1
      start n1
      r: get x at ALL via n1                => 2 linearizable
    `,
  },
];
