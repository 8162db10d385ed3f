/** Scenarios for range reads (docs/protocol.md rule 22). A scan through n1 asks n2, and n3 only if n2 fails. */
import type { DirectedScenario } from './directed-scenario.js';

/** Setup: n1 misses every write that another node coordinates, and no peer repairs it. */
const N1_MISSES_WRITES = `
      cut accept:n2>n1 accept:n3>n1 repair:n2>n1 repair:n3>n1`;

/** Setup: n1 remembers a span of tombstones around x, then x is created on n2 and n3 only. */
const CREATED_IN_SPAN = `
      tombstones 20
      s: scan via n1                        => nothing
      t: scan via n1                        => nothing${N1_MISSES_WRITES}
      a: put x 1 via n2                     => ok linearizable
      disks                                 => n1 none, n2 1, n3 1`;

export const SCAN_SCENARIOS: readonly DirectedScenario[] = [
  {
    name: 'stale page',
    title: 'a scan returns the writes that its coordinator missed',
    text: `${N1_MISSES_WRITES}
      a: put x 1 via n2                     => ok linearizable
      disks                                 => n1 none, n2 1, n3 1
      r: scan via n1                        => 1 linearizable
      b: put x 2 at ALL via n1              => ok linearizable
      c: put x 3 via n2                     => ok linearizable
      disks                                 => n1 2, n2 3, n3 3
      s: scan via n1                        => 3 linearizable
      d: delete x via n2                    => ok linearizable
      t: scan via n1                        => nothing
    `,
  },
  {
    name: 'unflushed write',
    title: 'a scan returns a write that is only in the WAL',
    text: `
      stuck-store n1 n2 n3
      a: put x 1 at ALL via n1              => ok linearizable
      r: scan via n1                        => 1 linearizable
    `,
  },
  {
    name: 'repeated scan',
    title: 'a range that is served from the cache has new keys, but no write that is not yet durable',
    text: `
      r: scan via n1                        => nothing
      a: put x 1 at ALL via n1              => ok linearizable
      s: scan via n1                        => 1 linearizable
      c: put x 3 at ALL via n1              => ok linearizable
      stuck-disk n1 n2
      b: put x 2 via n1                     => waiting
      t: scan via n1                        => 3 linearizable
    `,
  },
  {
    name: 'minority value',
    title: 'a scan commits a value that only a minority holds before returning it',
    text: `
      z: put x 0 at ALL via n1              => ok linearizable
      cut accept:n1>n2 accept:n1>n3
      a: put x 1 if z within 90ms via n1    => waiting
      run 100ms
      disks                                 => n1 1, n2 0, n3 0
      heal
      r: scan via n1                        => 1 linearizable
      crash n1
      s: get x via n2                       => 1 linearizable
    `,
  },
  {
    name: 'renewal on a slow clock',
    title: 'a key that a scan omitted as expired cannot be renewed through a node with a slow clock',
    text: `
      clock n1 -400ms
      a: put x 1 ttl 200ms at ALL via n1    => ok linearizable
      run 220ms
      s: scan via n2                        => nothing
      b: put x 2 if a via n1                => CONDITION_FAILED
    `,
  },
  {
    name: 'renewal in flight',
    title: 'a scan does not omit an expired key whose renewal then succeeds',
    text: `
      a: put x 1 ttl 200ms at ALL via n1    => ok linearizable
      run 120ms
      hold accept:n1>n2 accept:n1>n3 ownerWrite:n1>n2 ownerWrite:n1>n3
      b: put x 2 if a via n1                => waiting
      hold n1>n2 n1>n3
      run 20ms
      s: scan via n2                        => nothing
      heal
      run 900ms
      r: get x via n1                       => absent linearizable
    `,
  },
  {
    name: 'expiry during a round',
    title: 'a read commits the tombstone of a value that expires while the replicas are made to agree on it',
    text: `
      clock n1 -400ms
      cut accept:n1>n2 repair:n1>n2 repair:n3>n2 repair:n2>n1 repair:n2>n3
      a: put x 1 ttl 600ms via n1           => ok linearizable
      disks                                 => n1 1, n2 none, n3 1
      cut read:n2>n1 compare:n2>n1
      cut accept:n2>n1 accept:n2>n3
      r: get x via n2                       => waiting
      hold prepare:n2>n1 prepare:n2>n3
      run 560ms
      heal
      run 90ms
      r                                     => absent linearizable
      b: put x 2 if a via n1                => CONDITION_FAILED
    `,
  },
  {
    name: 'created in span',
    title: 'a scan does not skip a deleted span in which a key was created',
    text: `${CREATED_IN_SPAN}
      r: scan via n1                        => 1 linearizable
    `,
  },
  {
    name: 'span after restart',
    title: 'a replica that restarted does not confirm a deleted span',
    text: `${CREATED_IN_SPAN}
      cut repair:n1>n2 repair:n1>n3
      crash n2
      start n2
      heal repair:n2>n1
      run 3s
      disks                                 => n1 none, n2 1, n3 1
      crash n3
      run 10ms
      heal repair:n1>n2
      r: scan via n1                        => 1 linearizable
    `,
  },
  {
    name: 'span after overflow',
    title: 'a replica that has forgotten some created keys does not confirm a deleted span',
    text: `${CREATED_IN_SPAN}
      other-keys 8
      r: scan via n1                        => 1 linearizable
    `,
  },
  {
    name: 'span during creation',
    title: 'a deleted span does not hide a key whose creation was not yet durable when the span was listed',
    text: `
      tombstones 20${N1_MISSES_WRITES}
      slow-disk n2
      a: put x 1 meanwhile via n3           => waiting
      run 5ms
      s: scan via n1                        => nothing
      disks                                 => n1 none, n2 none, n3 1
      run 900ms
      a                                     => ok linearizable
      disks                                 => n1 none, n2 1, n3 1
      r: scan meanwhile via n1              => waiting
      run 900ms
      r                                     => 1 linearizable
    `,
  },
  {
    name: 'range from an old epoch',
    title: 'a replica declines a range read that was sent under an earlier policy',
    text: `
      z: put x 0 at ALL via n1              => ok linearizable
      hold repair:n1>n2 repair:n1>n3
      r: scan via n1                        => waiting
      k: change PA/EL via n2
      run 300ms
      heal
      run 300ms
      r                                     => 0 quorum
    `,
  },
];
