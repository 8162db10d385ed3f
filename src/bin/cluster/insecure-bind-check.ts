/** Prevents an unprotected server from listening on a non-loopback address. */
import { invalidArgument } from '../../core/errors.js';
import { exposureProblem } from '../../core/access/insecure-bind.js';

interface BindOptions {
  readonly host: string;
  readonly insecure?: boolean | undefined;
}

/**
 * Throws INVALID_ARGUMENT if other machines could reach the server without TLS or authentication, unless `--insecure`
 * is set.
 * @param server - the server's name in the message, such as `The gateway`
 * @param isOpen - whether the cluster accepts unauthenticated clients
 */
export function checkSecureBind(
  server: string,
  { host, insecure }: BindOptions,
  isSecured: boolean,
  isOpen: boolean,
): void {
  if (insecure === true || (isSecured && !isOpen)) return;
  const remedy = isSecured
    ? 'Add a first user: npx fulcrum user add NAME --read ""'
    : 'Create certificates first: npx fulcrum certs create';
  const problem = exposureProblem(server, host, remedy);
  if (problem !== undefined) throw invalidArgument(`${problem}. Nothing was started.`);
}
