/** Checks and describes who can use a server that a command starts. */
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

/** Says what anyone can do who reaches an endpoint without TLS. */
export function endpointRisk(needsToken: boolean): string {
  return `read and change every key${needsToken ? ' with an intercepted token' : ''}`;
}

/** Returns the shell expression that gives a client the token of the cluster that `--cluster` selected. */
export function tokenCommand(cluster: string | undefined): string {
  const flag = cluster === undefined ? '' : ` --cluster '${cluster.replaceAll("'", String.raw`'\''`)}'`;
  return `$(npx fulcrum url --token${flag})`;
}
