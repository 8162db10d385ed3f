/** The opening lines that transaction scenarios share. */

/** x and y are 0, and each primary owns its key. n3 owns its slot. */
export const BOTH_ZERO = `
      forwarding on
      z: put x 0 at ALL via n1              => ok linearizable
      w: put y 0 at ALL via n2              => ok linearizable
      v: atomic via n3                      => ok linearizable`;

/** A transaction has set both keys to 1, but the release of x was lost. */
export const X_UNRELEASED = `${BOTH_ZERO}
      cut release:n3>n1
      a: atomic x=1 y=1 via n3              => ok linearizable`;
