/**
 * Scenarios for damaged records (docs/protocol.md rule 28). A restart empties the cache, so the node meets the damage.
 */
import type { DirectedScenario } from './directed-scenario.js';

export const DAMAGE_SCENARIOS: readonly DirectedScenario[] = [
  {
    name: 'damaged read',
    title: 'a replica fetches a copy of its damaged record before it answers a read, a scan or a write',
    text: `
      a: put x 1 at ALL via n1              => ok linearizable
      damage n1
      b: get x at ONE via n1                => 1 eventual
      damage n1
      l: list via n1                        => live
      c: scan via n1                        => 1 linearizable
      damage n1
      d: get x at ALL via n1                => 1 linearizable
      damage n1
      a again via n1                        => ok linearizable replayed # the window comes back too
      damage n2
      e: put x 2 if a at ALL via n1         => ok linearizable
      damaged                               => none
    `,
  },
  {
    name: 'damaged scan',
    title: 'a scan at ONE does not omit a key whose only listed record is damaged',
    text: `
      a: put x 1 at ALL via n1              => ok linearizable
      damage n1
      s: scan at ONE via n1                 => 1 eventual
    `,
  },
  {
    name: 'damage under the cache',
    title: 'a scrub repairs a record from the cache, without a peer',
    text: `
      a: put x 1 at ALL via n1              => ok linearizable
      damage n1 cached
      crash n2 n3
      s: scrub via n1                       => 1 damaged, 1 repaired
      t: scrub via n1                       => 0 damaged, 0 repaired
    `,
  },
  {
    name: 'two damaged',
    title: 'two replicas repair the same key from the third',
    text: `
      a: put x 1 at ALL via n1              => ok linearizable
      damage n1
      damage n2
      r: get x at ALL via n1                => 1 linearizable
      damaged                               => none
    `,
  },
  {
    name: 'D33',
    title: 'a damaged replica and a stale one never return the older value while the other copy is unreachable',
    text: `
      z: put x 0 at ALL via n1              => ok linearizable
      crash n3
      a: put x 1 via n1                     => ok linearizable # chosen by n1 and n2
      damage n1
      crash n2
      start n3
      run 3s
      disks                                 => n1 1, n2 1, n3 0
      b: get x via n1                       => UNAVAILABLE
      c: get x via n3                       => UNAVAILABLE
      d: get x at ONE via n1                => UNAVAILABLE
      e: put x 2 if z via n1                => UNAVAILABLE
      f: put x 2 if z via n3                => UNAVAILABLE
      g: scan via n1                        => UNAVAILABLE
      s: scrub via n1                       => 1 damaged, 0 repaired
      start n2
      run 2s
      damaged                               => none
      r: get x at ALL via n3                => 1 linearizable
    `,
  },
  {
    name: 'D34',
    title: 'a damaged replica keeps its promise when a copy restores its value',
    text: `
      z: put x 0 at ALL via n1              => ok linearizable
      cut n2>n3 n1>n2
      a: put x 1 if z via n2                => waiting        # n1 has promised
      crash n2
      heal
      start n2
      damage n1
      s: get x at ONE via n1                => 0 eventual
      damaged                               => none
    `,
  },
  {
    name: 'D35',
    title: 'a write that is replayed on a damaged record keeps its ballot',
    text: `
      z: put x 0 at ALL via n1              => ok linearizable
      run 11s
      crash n3
      stuck-store n2
      a: put x 1 via n1                     => ok linearizable # n2 has it only in its WAL
      stuck-disk n2                         # the crash loses the checkpoint in flight
      crash n1 n2
      working-disk n2
      working-store n2
      damage n2 cached
      start n2 n3
      run 3s
      b: get x via n2                       => UNAVAILABLE
      c: get x via n3                       => UNAVAILABLE
      start n1
      run 2s
      r: get x at ALL via n3                => 1 linearizable
    `,
  },
  {
    name: 'damaged minority write',
    title: 'a damaged value that no other replica has is replaced by the older one, and the node reports that',
    text: `
      z: put x 0 at ALL via n1              => ok linearizable
      cut n1>n2 n1>n3
      a: put x 1 via n1                     => waiting        # accepted at n1 alone
      run 11s
      damage n1 cached
      crash n1
      heal
      start n1
      run 1s
      reverted n1                           => 1
      damaged                               => none
      r: get x at ALL via n1                => 0 linearizable
    `,
  },
  {
    name: 'damaged write at ONE',
    title: 'a repair does not return to an older value while a replica that may have the newer one is down',
    text: `
      nodes 5
      replicas 5
      policy PA/EL
      z: put x 0 at ALL via n1              => ok quorum
      crash n3 n4 n5
      a: put x 1 at ONE via n1              => ok eventual
      damage n1 cached
      crash n1 n2
      start n1 n3 n4 n5
      run 5s
      s: scrub via n1                       => 1 damaged, 0 repaired
      start n2
      run 3s
      reverted n1                           => 0
      r: get x at ALL via n3                => 1 quorum
    `,
  },
  {
    name: 'every copy damaged',
    title: 'a lost key fails its own calls, lets every node restart, and can be replaced at ONE',
    text: `
      z: put x 0 at ALL via n1              => ok linearizable
      y: put y 0 at ALL via n1              => ok linearizable
      crash n3
      a: put x 1 via n1                     => ok linearizable
      crash n1 n2
      damage n1 cached
      damage n2 cached
      start n1 n2 n3
      run 1s
      members                               => n1 voting, n2 voting, n3 voting
      b: get x via n1                       => UNAVAILABLE
      c: get x via n3                       => UNAVAILABLE
      d: put x 2 via n2                     => UNAVAILABLE
      e: get y via n1                       => 0 linearizable
      run 5s
      damaged                               => n1 n2
      f: put x 3 at ONE via n1              => ok eventual replicated
      run 1s
      damaged                               => none
      r: get x at ALL via n2                => 3 linearizable
    `,
  },
  {
    name: 'damaged source',
    title: 'a node with an empty disk recovers a key that one of its two sources has damaged',
    text: `
      a: put x 1 at ALL via n1              => ok linearizable
      damage n1
      crash n3
      empty-disk n3
      start n3
      run 5s
      members                               => n1 voting, n2 voting, n3 voting
      disks                                 => n1 1, n2 1, n3 1, one ballot
    `,
  },
];
