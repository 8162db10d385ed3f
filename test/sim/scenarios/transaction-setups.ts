/** The opening lines that transaction scenarios share. */

/** x and y are 0, and each primary owns its key. n3 owns its slot. The `via` node coordinates each request. */
export const BOTH_ZERO_UNFORWARDED = `
      z: put x 0 at ALL via n1              => ok linearizable
      w: put y 0 at ALL via n2              => ok linearizable
      v: atomic via n3                      => ok linearizable`;

/** The same, but replicas forward writes to the primary. */
export const BOTH_ZERO = `
      forwarding on${BOTH_ZERO_UNFORWARDED}`;

/** A transaction has set both keys to 1, but the release of x was lost. */
export const X_UNRELEASED = `${BOTH_ZERO}
      cut release:n3>n1
      a: atomic x=1 y=1 via n3              => ok linearizable`;

/** n4 replicates neither key. Its snapshot reads x, then y twice while both keys are 1. The last read of x is held. */
export const Y_READ_TWICE = `
      hold forward:n4>n2
      s: snapshot x y via n4                => waiting
      a: atomic x=1 y=1 via n3              => ok linearizable
      hold forward:n4>n1
      heal forward:n4>n2
      run 20ms`;
