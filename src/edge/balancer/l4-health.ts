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
  | { readonly kind: 'failed'; readonly reason: string; readonly timedOut?: boolean }
  | { readonly kind: 'refused'; readonly reason: string };

export const UNCHECKED: L4Health = { kind: 'unchecked' };

/** Whether the node passed its latest check. */
export function isPassing(health: L4Health): boolean {
  return health.kind === 'up' && health.failures === 0;
}

/**
 * Returns a node's health state after a health check. The very first check marks the node up or down immediately. A
 * timeout marks an up node down only if another node is passing. Otherwise the whole cluster or the balancer itself is
 * slow, and closing connections would turn that into an outage.
 */
export function healthAfter(health: L4Health, finding: L4CheckResult, isAnotherPassing = true): L4Health {
  if (finding.kind === 'ok') {
    if (health.kind !== 'down') return { kind: 'up', failures: 0 };
    const successes = health.successes + 1;
    return successes >= L4_RISE ? { kind: 'up', failures: 0 } : { ...health, successes };
  }
  const down: L4Health = { kind: 'down', successes: 0, reason: finding.reason };
  if (health.kind !== 'up' || finding.kind === 'refused') return down;
  const failures = health.failures + 1;
  const isKept = failures < L4_FALL || (finding.timedOut === true && !isAnotherPassing);
  return isKept ? { kind: 'up', failures } : down;
}
