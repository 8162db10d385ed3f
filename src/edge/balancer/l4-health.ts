/** Pure state machine that derives a node's health from health checks and connection attempts. */
import { L4_FALL, L4_RISE } from '../../core/defaults.js';

/** Only nodes that are `up` receive connections. */
export type L4Health =
  | { readonly kind: 'unchecked' }
  /** `failures` counts consecutive failed checks. */
  | { readonly kind: 'up'; readonly failures: number }
  /** `successes` counts consecutive successful checks. */
  | { readonly kind: 'down'; readonly successes: number; readonly reason: string };

/** Result of a check. `refused` means that the port is closed, which marks the node down immediately. */
export type L4CheckResult =
  | { readonly kind: 'ok' }
  | { readonly kind: 'failed'; readonly reason: string }
  | { readonly kind: 'refused'; readonly reason: string };

export const UNCHECKED: L4Health = { kind: 'unchecked' };

/** Returns a node's health state after a health check. The very first check marks the node up or down immediately. */
export function healthAfter(health: L4Health, finding: L4CheckResult): L4Health {
  if (finding.kind === 'ok') {
    if (health.kind !== 'down') return { kind: 'up', failures: 0 };
    const successes = health.successes + 1;
    return successes >= L4_RISE ? { kind: 'up', failures: 0 } : { ...health, successes };
  }
  const down: L4Health = { kind: 'down', successes: 0, reason: finding.reason };
  if (health.kind !== 'up' || finding.kind === 'refused') return down;
  const failures = health.failures + 1;
  return failures >= L4_FALL ? down : { kind: 'up', failures };
}
