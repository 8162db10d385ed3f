import { certificateExpiryMs } from '../../adapters/cluster-file/certificate-files.js';
import type { Tls } from '../../ports/tls.js';
import type { ProcessStatus } from './node-status.js';

const DAY_MS = 86_400_000;
const WARNING_DAYS = 30;
const RENEW = 'renew it with `npx fulcrum certs renew`, and copy it to its machine. No restart is needed.';

/** Warns of the certificates that expire soon, among those that the nodes serve and the command's own. */
export function expiryWarnings(
  nodes: readonly Pick<ProcessStatus, 'id' | 'certificateExpiresAtMs'>[],
  client: Tls | undefined,
  nowMs: number,
): string[] {
  const warn = (owner: string, remedy: string, expiryMs = Infinity): string[] => {
    const days = Math.floor((expiryMs - nowMs) / DAY_MS);
    const when = days < 0 ? 'has expired' : `expires in ${days} days`;
    return days < WARNING_DAYS ? [`The certificate of ${owner} ${when}: ${remedy}`] : [];
  };
  const authorityMs = Math.min(...nodes.map((node) => node.certificateExpiresAtMs?.authority ?? Infinity));
  return [
    ...warn('the CA', 'replace the CA, because renewal does not extend it.', authorityMs),
    ...nodes.flatMap(({ id, certificateExpiresAtMs }) => warn(id, RENEW, certificateExpiresAtMs?.node)),
    ...warn('this client', RENEW, client && certificateExpiryMs(client.cert)),
  ];
}
