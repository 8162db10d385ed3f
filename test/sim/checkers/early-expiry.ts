/** Checks that a minority of wrong clocks makes no value expire early (docs/protocol.md invariant 15). */
import { CLOCK_BOUND_MS } from '../../../src/core/defaults.js';
import { NO_VERSION, sameVersion } from '../../../src/core/register/version.js';
import { EPOCH } from '../cluster/sim-clock.js';
import type { SimNode } from '../cluster/sim-node.js';
import { Violation } from './violation.js';

/** Every put of the run had a TTL of `ttlMs`, which has not passed, and no client has deleted a key. */
export function checkNothingExpired(nodes: readonly SimNode[], keys: readonly string[], ttlMs: number): void {
  const earliest = EPOCH + (ttlMs - 2 * CLOCK_BOUND_MS) * 1_000;
  for (const { name, disk } of nodes)
    for (const key of keys) {
      const state = disk.synced(key)?.state;
      if (state == null) continue;
      if (state.hasValue && state.expiresAt < earliest)
        throw new Violation(RULE, `${name} ${key}: the value expires ${(earliest - state.expiresAt) / 1e6} s early`);
      if (!state.hasValue && !sameVersion(state.version, NO_VERSION))
        throw new Violation(RULE, `${name} ${key}: the value has expired`);
    }
}

const RULE = 'a wrong clock expires nothing early';
