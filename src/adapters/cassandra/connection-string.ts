/** Parses a Cassandra connection string, such as `cassandra://ada:SECRET@10.0.0.1,10.0.0.2:9042/shop?datacenter=eu`. */
import { readFile } from 'node:fs/promises';
import { isIP } from 'node:net';
import { checkServerIdentity, type ConnectionOptions, type PeerCertificate } from 'node:tls';
import { formatAddress, parseAddress } from '../../core/cluster-file/address.js';
import {
  decodeCredential,
  parseQueryParameters,
  invalidConnectionString,
} from '../../core/cluster-file/connection-string-parsing.js';
import { POLICY_DEFAULT, type Policy } from '../../core/policy.js';

const URL_PATTERN = /^cassandra:\/\/(?:([^:@/]*):([^@/]*)@)?([^@/?]+)\/([A-Za-z][A-Za-z0-9_]{0,47})\/?(?:\?(.*))?$/;
const QUERY_PARAMETER_NAMES: readonly string[] = [
  'datacenter',
  'consistency',
  'policy',
  'tls',
  'ca',
  'cert',
  'key',
  'name',
];
const DEFAULT_PORT = 9042;
/**
 * The consistency policies supported on Cassandra. PA/EL (favour availability and latency) is its native behaviour.
 * PC/EC (favour consistency) runs every QUORUM write as a lightweight transaction.
 */
export const KEYSPACE_POLICIES: readonly Policy[] = ['PA/EL', 'PC/EC'];

export interface CassandraConnection {
  /** Contact points, as host:port. */
  readonly hosts: readonly string[];
  /** In lowercase, as CQL reads a name without quotes. */
  readonly keyspace: string;
  /** The datacenter to send requests to. If undefined, all datacenters are used. */
  readonly datacenter: string | undefined;
  /** Whether ONE, QUORUM and SERIAL count only the replicas in `datacenter`. */
  readonly isLocal: boolean;
  readonly policy: Policy;
  readonly login: { readonly username: string; readonly password: string } | undefined;
  /** TLS options for connecting to Cassandra, or undefined for plaintext connections. */
  readonly tls: ConnectionOptions | undefined;
}

/** Throws INVALID_ARGUMENT for a malformed string. The error omits the string, which may contain a password. */
export async function parseCassandraUrl(text: string): Promise<CassandraConnection> {
  const [, user, password, hosts = '', keyspace, query] = URL_PATTERN.exec(text.trim()) ?? [];
  if (keyspace === undefined) {
    throw invalidConnectionString(
      'expected cassandra://NAME:PASSWORD@HOST,HOST:PORT/KEYSPACE?datacenter=NAME (NAME:PASSWORD@ is optional)',
    );
  }
  const parameters = parseQueryParameters(query, QUERY_PARAMETER_NAMES);
  const policy = (parameters.get('policy') ?? POLICY_DEFAULT) as Policy;
  if (!KEYSPACE_POLICIES.includes(policy))
    throw invalidConnectionString(`Cassandra does not support policy ${policy}. Use ${KEYSPACE_POLICIES.join(' or ')}`);
  const addresses = hosts.split(',').map((host) => addressOf(host.trim()));
  return {
    hosts: addresses,
    keyspace: keyspace.toLowerCase(),
    datacenter: parameters.get('datacenter') ?? undefined,
    isLocal: isLocal(parameters),
    policy,
    login:
      user === undefined ? undefined : { username: decodeCredential(user), password: decodeCredential(password ?? '') },
    tls: await loadTlsOptions(parameters, addresses),
  };
}

function isLocal(parameters: URLSearchParams): boolean {
  const consistency = parameters.get('consistency') ?? 'global';
  if (consistency === 'global') return false;
  if (consistency !== 'local') throw invalidConnectionString('consistency must be "local" or "global"');
  if (parameters.has('datacenter')) return true;
  throw invalidConnectionString("consistency=local needs this client's datacenter, such as datacenter=eu");
}

function addressOf(host: string): string {
  const address = parseAddress(host) ?? parseAddress(`${host}:${DEFAULT_PORT}`);
  if (address === undefined)
    throw invalidConnectionString('each server must be HOST or HOST:PORT, after NAME:PASSWORD@ if it needs a login');
  return formatAddress(address);
}

/** `tls=true`, `ca`, `cert`, `key` or `name` enables TLS. */
async function loadTlsOptions(
  parameters: URLSearchParams,
  addresses: readonly string[],
): Promise<ConnectionOptions | undefined> {
  const [ca, cert, key] = await Promise.all(['ca', 'cert', 'key'].map((name) => readParameterFile(parameters, name)));
  const servername = parameters.get('name')?.trim();
  if (parameters.get('tls') !== 'true' && (ca ?? cert ?? key ?? servername) === undefined) {
    if (parameters.has('tls')) throw invalidConnectionString('tls must be "true" or omitted');
    return undefined;
  }
  if ((cert === undefined) !== (key === undefined)) throw invalidConnectionString('cert and key must be set together');
  const hosts = addresses.map((address) => parseAddress(address)!.host);
  const identity =
    servername === undefined ? { checkServerIdentity: identityCheck(hosts, ca !== undefined) } : { servername };
  return { rejectUnauthorized: true, ca, cert, key, ...identity };
}

/**
 * The driver connects to IP addresses, so Node alone would never check a host name. This check accepts a certificate
 * for any host name in the URL. It also accepts one for the server's IP address, except where a forged DNS answer could
 * lead to a stranger's address with a certificate from a public CA.
 */
function identityCheck(hosts: readonly string[], hasOwnCa: boolean): typeof checkServerIdentity {
  const names = hosts.filter((host) => isIP(host) === 0);
  return (address: string, certificate: PeerCertificate) => {
    const trustsAddress = hasOwnCa || names.length === 0 || hosts.includes(address);
    const errors = [...names, ...(trustsAddress ? [address] : [])].map((host) =>
      checkServerIdentity(host, certificate),
    );
    return errors.includes(undefined) ? undefined : errors[0];
  };
}

async function readParameterFile(parameters: URLSearchParams, name: string): Promise<Buffer | undefined> {
  const path = parameters.get(name);
  if (path === null) return undefined;
  try {
    return await readFile(path);
  } catch (cause) {
    throw invalidConnectionString(`the ${name} file ${path} cannot be read (${(cause as NodeJS.ErrnoException).code})`);
  }
}
