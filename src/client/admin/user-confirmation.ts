/** Checks that every node has the current user list. A node that misses a change still accepts the old credentials. */
import { FulcrumError } from '../../core/errors.js';
import type { AdminCalls } from '../../ports/admin.js';
import type { Clock } from '../../ports/clock.js';
import { pause } from '../calls/aborts.js';
import type { NodeStatus } from './members.js';

const CONFIRM_FOR_MS = 5_000;
const RETRY_PAUSE_MS = 200;

interface ConfirmationDeps {
  readonly clock: Clock;
  isClosed(): boolean;
  callsTo(address: string): AdminCalls;
}

/**
 * Returns the nodes that do not load the user list from a majority within 5 seconds.
 *
 * @param nodes - the status from before the change, which may have revoked the caller's own credentials
 */
export async function unconfirmedNodes(cluster: ConfirmationDeps, nodes: readonly NodeStatus[]): Promise<string[]> {
  const verdicts = await Promise.all(nodes.map((node) => confirms(cluster, node)));
  return nodes.filter((_, at) => !verdicts[at]).map(({ id }) => id);
}

/** Each request makes the node load the list. Its clock may be wrong, so only two of its own times are compared. */
async function confirms(cluster: ConfirmationDeps, { address, report }: NodeStatus): Promise<boolean> {
  const endMs = cluster.clock.monotonicMs() + CONFIRM_FOR_MS;
  let firstMs: number | undefined;
  while (!cluster.isClosed() && cluster.clock.monotonicMs() < endMs) {
    try {
      const { confirmedAtMs } = await cluster.callsTo(address).users(CONFIRM_FOR_MS);
      if (firstMs === undefined) {
        firstMs = confirmedAtMs;
        continue;
      }
      // A node that has restarted reports 0 until it has loaded the list.
      if (confirmedAtMs > firstMs) return true;
    } catch (error) {
      // The node accepted the caller before the change, so a refusal shows that it has the change.
      if (report !== undefined && error instanceof FulcrumError && error.code === 'UNAUTHENTICATED') return true;
    }
    await pause(cluster.clock, RETRY_PAUSE_MS, undefined);
  }
  return false;
}

/** The error of a change that a majority has stored. It holds the new token, if any, which loggers must not see. */
export function unconfirmedChangeError(missing: readonly string[], remedy: string, token: string): FulcrumError {
  const message =
    `The change is stored, but ${missing.join(', ')} did not confirm it, and may still grant the old access. ` +
    `Start or reconnect each such node, or remove it from the cluster. Then ${remedy}.`;
  const error = new FulcrumError({ code: 'LEVEL_NOT_MET', message, missing, definite: false, retryable: true });
  return token === '' ? error : Object.defineProperty(error, 'token', { value: token });
}
