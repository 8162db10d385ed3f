/** Active health checks for the balancer's nodes. */
import { get } from 'node:http';
import { connect } from 'node:net';
import { formatAddress, type HostPort } from '../../core/cluster-file/address.js';
import type { L4Backend } from './l4-node.js';
import { startSocketTimeout, dialNode, type L4DialOptions } from './l4-dial.js';
import type { L4CheckResult } from './l4-health.js';

const OK: L4CheckResult = { kind: 'ok' };

/**
 * Runs one health check and never rejects. To pass, a node currently marked down must also accept a TCP connection on
 * its data port. Returns undefined if the balancer itself lacked the resources for the check.
 */
export async function checkNode(
  backend: L4Backend,
  isDown: () => boolean,
  options: L4DialOptions,
): Promise<L4CheckResult | undefined> {
  if (backend.http === undefined) return checkConnection(backend, options);
  const finding = await askReadiness(backend.http, options);
  // Before marking a down node up, test its data port too: a node with a working /readyz and a closed data port would
  // otherwise flap. `isDown` is read only now, because the node may have been marked down during the /readyz request.
  return finding.kind === 'ok' && isDown() ? checkConnection(backend, options) : finding;
}

async function checkConnection({ address }: L4Backend, options: L4DialOptions): Promise<L4CheckResult | undefined> {
  const dialled = await dialNode(address, options);
  if (dialled.kind === 'failed') return dialled.finding;
  dialled.socket.destroy();
  return OK;
}

/**
 * Checks a node through its /readyz endpoint. A refused connection counts as just one failed check; only a refusal on
 * the data port marks a node down immediately.
 */
function askReadiness(http: HostPort, { timeoutMs, lookup }: L4DialOptions): Promise<L4CheckResult> {
  return new Promise((resolve) => {
    const finish = (problem?: string, timedOut = false): void => {
      cancel();
      request.destroy();
      resolve(
        problem === undefined ? OK : { kind: 'failed', reason: `${formatAddress(http)}/readyz ${problem}`, timedOut },
      );
    };
    const socket = connect({ ...http, lookup });
    const request = get({ ...http, path: '/readyz', createConnection: () => socket }, ({ statusCode }) =>
      finish(statusCode === 200 ? undefined : `returned ${statusCode}`),
    );
    const cancel = startSocketTimeout(socket, http, timeoutMs, () => finish(`timed out after ${timeoutMs} ms`, true));
    request.on('error', ({ code, message }: NodeJS.ErrnoException) => finish(`failed: ${code ?? message}`));
  });
}
