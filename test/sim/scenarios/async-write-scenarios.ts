/** Scenarios in which a write at ONE is answered before consensus has decided it (docs/protocol.md rule 33). */
import type { DirectedScenario } from './directed-scenario.js';

/** Delays the frames of n3 too briefly for any node to suspect it. */
const N3_HELD = `
      forwarding on
      z: put x 0 at ALL via n1              => ok linearizable
      hold n3>n1 n3>n2`;

/** n3 acknowledges a write that no other node has received. */
const ONLY_ON_N3 = `
      forwarding on
      z: put x 0 at ALL via n1              => ok linearizable
      cut n3>n1 n3>n2
      a: put x 1 at ONE via n3              => ok eventual`;

export const ASYNC_WRITE_SCENARIOS: readonly DirectedScenario[] = [
  {
    name: 'no peer',
    title: 'a write at ONE waits for no peer, whether its key is new, owned or owned by another node',
    text: `
      forwarding on
      hold n1>n2 n1>n3 n2>n1 n2>n3
      a: put x 1 at ONE via n1              => ok eventual # new
      b: put x 2 at ONE via n1              => ok eventual # behind the first write
      heal
      run 50ms
      hold n1>n2 n1>n3 n2>n1 n2>n3
      c: put x 3 at ONE via n1              => ok eventual # owned
      d: put x 4 at ONE via n2              => ok eventual # forwarded
      heal
      run 50ms
      disks                                 => n1 4, n2 4, n3 4, one ballot
      e: put x 5 if d via n3                => ok linearizable
    `,
  },
  {
    name: 'own write',
    title: 'the node that acknowledged a write returns it at ONE, and a stronger read there waits for it',
    text: `
      forwarding on
      z: put x 0 at ALL via n1              => ok linearizable
      hold forward:n3>n1
      a: put x 1 at ONE via n3              => ok eventual
      q: get x at ONE via n3                => 1 eventual
      r: get x via n3                       => waiting
      s: get x via n2                       => 0 linearizable
      heal
      run 20ms
      r                                     => 1 linearizable
    `,
  },
  {
    name: 'scan after a write at ONE',
    title: 'a scan that asks the node of an unfinished write at ONE waits for it',
    text: `
      forwarding on
      hold forward:n3>n1
      a: put x 1 at ONE via n3              => ok eventual
      s: scan at ALL via n2                 => waiting
      heal
      run 50ms
      s                                     => 1 linearizable
    `,
  },
  {
    name: 'stuck write',
    title: 'a write at ONE that cannot finish does not fail a stronger read',
    text: `
      z: put x 0 at ALL via n1              => ok linearizable
      cut prepare:n3>n1 prepare:n3>n2
      a: put x 1 at ONE via n3              => ok eventual
      r: get x within 400ms via n3          => waiting
      run 300ms
      r                                     => 0 linearizable
    `,
  },
  {
    name: 'write at ONE after a crash',
    title: 'a write at ONE is finished when its node has restarted',
    text: `${ONLY_ON_N3}
      crash n3
      heal
      b: put x 2 if absent via n1           => CONDITION_FAILED
      start n3
      disks                                 => n1 1, n2 1, n3 1, one ballot
    `,
  },
  {
    name: 'owner crash',
    title: 'a write at ONE that only the record of its owner has survives a crash and a competing round',
    text: `
      z: put x 0 at ALL via n1              => ok linearizable
      cut n1>n2 n2>n1 n1>n3 n3>n1
      a: put x 1 at ONE via n1              => ok eventual
      crash n1
      run 2s
      b: put x 2 if absent via n2           => CONDITION_FAILED
      heal
      start n1
      run 1s
      r: get x at ALL via n2                => 1 linearizable
    `,
  },
  {
    name: 'repeated write at ONE',
    title: 'a write at ONE whose reply was lost is not applied again over a later write',
    text: `
      forwarding on
      z: put x 0 at ALL via n1              => ok linearizable
      cut n1>n3 n2>n3
      a: put x 5 at ONE via n3              => ok eventual
      b: increment x 1 minted -30ms via n1  => 6 linearizable
      crash n3
      heal
      start n3
      run 1s
      r: get x at ALL via n2                => 6 linearizable
    `,
  },
  {
    name: 'TTL of a delayed write',
    title: 'the TTL of a write at ONE counts from its acknowledgement, however late it is finished',
    text: `
      forwarding on
      z: put x 0 at ALL via n1              => ok linearizable
      cut n3>n1 n3>n2
      a: put x 1 ttl 50s at ONE via n3      => ok eventual
      crash n3
      heal
      run 40s
      start n3
      q: get x via n2                       => 1 linearizable
      run 10s
      r: get x via n2                       => absent linearizable
    `,
  },
  {
    name: 'wrong clock at ONE',
    title: 'a write at ONE waits for consensus if its TTL cannot count from its ID',
    text: `
      a: put x 1 ttl 4s at ONE minted -5s via n2 => ok eventual replicated
      r: get x via n3                       => 1 linearizable
    `,
  },
  {
    name: 'write at ONE in a session',
    title: 'a session finds its write at ONE under any ballot, and no earlier value',
    text: `${N3_HELD}
      a: put x 1 at ONE in session via n3   => ok eventual
      b: put x 2 minted -100ms via n1       => ok linearizable
      q: get x at ONE in session via n2     => 2 eventual behind
      r: get x at ONE in session via n3     => 1 eventual
      heal
      run 50ms
      s: get x at ONE in session via n2     => 1 eventual
    `,
  },
  {
    name: 'session with a slow clock',
    title: 'a value that a session has read does not supersede its next write at ONE',
    text: `
      forwarding on
      z: put x 0 at ALL via n1              => ok linearizable
      cut ownerWrite:n1>n3 accept:n1>n3
      a: put x 1 minted +200ms via n1       => ok linearizable
      r: get x in session via n1            => 1 linearizable
      b: put x 2 at ONE in session via n1   => TOO_OLD # the SDK repeats it with a later ID
      c: put x 2 at ONE in session via n3   => TOO_OLD # n3 is behind the session, so it asks the owner
    `,
  },
  {
    name: 'superseded in a session',
    title: 'a session accepts the write that has superseded its own',
    text: `${N3_HELD}
      a: put x 1 at ONE in session via n3   => ok eventual
      b: put x 2 via n1                     => ok linearizable
      heal
      run 50ms
      r: get x at ONE in session via n3     => 2 eventual
    `,
  },
  {
    name: 'session after a discarded write',
    title: 'a session does not return to a write at ONE whose version is later than its ballot',
    text: `
      z: put x 0 at ALL via n1              => ok linearizable
      a: put x 1 at ONE via n1              => ok eventual
      cut n1>n2 n2>n1 n1>n3 n3>n1
      b: put x 2 via n1                     => waiting
      q: get x at ONE in session via n1     => 2 eventual
      c: put x 3 if absent via n2           => CONDITION_FAILED
      r: get x at ONE in session via n2     => 1 eventual behind
    `,
  },
  {
    name: 'superseded at once',
    title: "an overtaken write at ONE is answered at once, and does not interrupt the key's owner",
    text: `
      z: put x 0 at ALL via n1              => ok linearizable
      cut prepare:n1>n2 prepare:n1>n3
      a: put x 1 at ONE minted -5s via n1   => ok eventual superseded
      b: put x 2 via n1                     => ok linearizable
    `,
  },
  {
    name: 'leaving with a write at ONE',
    title: 'a node finishes its writes at ONE before it leaves',
    text: `
      nodes 4
      forwarding on
      z: put x 0 at ALL via n1              => ok linearizable
      cut forward:n3>n1 forward:n3>n2 forward:n3>n4 prepare:n3>n1 prepare:n3>n2
      a: put x 1 at ONE via n3              => ok eventual
      m: remove n3 via n1                   => taken on
      run 3s
      heal
      run 7s
      members                               => n1 voting, n2 voting, n4 voting
      r: get x via n1                       => 1 linearizable
    `,
  },
  {
    name: 'write at ONE across a policy change',
    title: 'a write at ONE from before a weaker policy is still finished by consensus',
    text: `${ONLY_ON_N3}
      b: put x 2 via n1                     => ok linearizable
      crash n3
      heal
      k: change PA/EL via n1
      start n3
      run 1s
      disks                                 => n1 2, n2 2, n3 2, one ballot
    `,
  },
];
