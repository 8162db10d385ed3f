/** The connection to the Redis database that `fulcrum copy --from` reads. */
import { isIP } from 'node:net';
import { createClient, ErrorReply, RESP_TYPES } from '@redis/client';
import {
  type FulcrumError,
  invalidArgument,
  messageOf,
  permanentRefusal,
  withoutFinalPeriod,
} from '../../core/errors.js';

const CONNECT_TIMEOUT_MS = 10_000;
/**
 * Idle timeout of the Redis connection. It exceeds the timeout of a write to the destination, during which this
 * connection is idle.
 */
const IDLE_TIMEOUT_MS = 60_000;
const AS_BYTES = { typeMapping: { [RESP_TYPES.BLOB_STRING]: Buffer } };

const REMEDIES: readonly (readonly [reply: RegExp, remedy: string])[] = [
  [/^(NOAUTH|WRONGPASS)/, 'Check the user and password in --from'],
  [/^NOPERM/, 'The Redis user needs +@read, and +select for a database other than 0'],
  [/^(MOVED|ASK) /, 'Copy from each primary of the Redis Cluster, while no slots are being migrated'],
];

export class RedisSource {
  readonly database: number;
  readonly #namesDatabase: boolean;
  readonly #redis;
  /** The server's address without credentials, for messages. */
  readonly #host: string;

  constructor(address: string) {
    const url = URL.canParse(address) ? new URL(address) : undefined;
    if (url === undefined || !/^rediss?:$/.test(url.protocol) || url.host === '' || !/^(\/\d*)?$/.test(url.pathname)) {
      const form = 'redis://[USER:PASSWORD@]HOST[:PORT][/DATABASE], or rediss:// for TLS';
      throw invalidArgument(`--from must be ${form}. Nothing was done. Name a Fulcrum source with --nodes`);
    }
    if (/%(?![0-9a-f]{2})/i.test(url.username + url.password))
      throw invalidArgument('The credentials in --from must be percent-encoded: write % as %25. Nothing was done');
    if (url.search !== '')
      throw invalidArgument('--from takes no parameters after "?". Nothing was done. Name a database as in /1');
    this.#host = url.host;
    this.#namesDatabase = url.pathname.length > 1;
    this.database = Number(url.pathname.slice(1));
    this.#redis = createClient({
      url: address,
      RESP: 2,
      disableClientInfo: true,
      socket: {
        reconnectStrategy: false,
        connectTimeout: CONNECT_TIMEOUT_MS,
        socketTimeout: IDLE_TIMEOUT_MS,
        ...serverNameOf(url),
      },
    });
    // A connection error also rejects the pending commands, which report it.
    this.#redis.on('error', () => undefined);
  }

  /**
   * Connects. Returns the number of keys, if the server tells it, and warnings about keys that the copy cannot see.
   * Throws INVALID_ARGUMENT if other databases have keys and the URL names none.
   */
  async open(): Promise<{ total: number | undefined; warnings: string[] }> {
    await this.#redis.connect().catch((error: unknown) => Promise.reject(this.#toFulcrumError(error)));
    // Managed services and ACLs may forbid DBSIZE and INFO. HELLO needs no permission, but Redis 5 lacks it.
    const optional = (...command: string[]): Promise<unknown> => this.send(command).catch(() => undefined);
    const [size, info, hello] = await Promise.all([optional('DBSIZE'), optional('INFO'), optional('HELLO', '2')]);
    const infoText = Buffer.isBuffer(info) ? info.toString() : '';
    const others = otherDatabases(this.database, infoText).map(([database]) => database);
    if (!this.#namesDatabase && others.length > 0)
      throw invalidArgument(
        `Redis has keys outside database 0, in ${others.join(', ')}, and one run copies one database. ` +
          `Run the copy for each, with a URL that ends in /0, /${others[0]} and so on`,
      );
    const warnings = coverageWarnings(this.database, infoText, hello);
    return { total: typeof size === 'number' ? size : undefined, warnings };
  }

  close(): void {
    if (this.#redis.isOpen) this.#redis.destroy();
  }

  async send<Reply>(command: (string | Buffer)[]): Promise<Reply> {
    try {
      return await this.#redis.sendCommand<Reply>(command, AS_BYTES);
    } catch (error) {
      throw this.#toFulcrumError(error);
    }
  }

  #toFulcrumError(error: unknown): FulcrumError {
    const cause = withoutFinalPeriod(messageOf(error) || String((error as NodeJS.ErrnoException).code));
    if (!(error instanceof ErrorReply))
      return permanentRefusal('UNAVAILABLE', `Redis at ${this.#host} cannot be reached (${cause})`, error);
    const remedy = REMEDIES.find(([reply]) => reply.test(cause))?.[1];
    return invalidArgument(
      `Redis at ${this.#host} answered: ${cause}${remedy === undefined ? '' : `. ${remedy}`}`,
      error,
    );
  }
}

/**
 * Returns the TLS options that send the server name (SNI), which Node.js omits by default. Returns undefined without
 * TLS, or if the host is an IP address.
 */
function serverNameOf({ protocol, hostname }: URL): { tls: true; servername: string } | undefined {
  if (protocol !== 'rediss:' || hostname.startsWith('[') || isIP(hostname) !== 0) return undefined;
  return { tls: true, servername: hostname.replace(/\.$/, '') };
}

/** Describes the shards and databases that a copy leaves out, given the replies to INFO and HELLO if they succeeded. */
function coverageWarnings(selected: number, info: string, helloReply: unknown): string[] {
  const hello = Array.isArray(helloReply) ? helloReply.map(String) : [];
  const mode = hello.find((_, index) => hello[index - 1] === 'mode');
  if (mode === 'cluster' || /^cluster_enabled:1/m.test(info))
    return ['This server is one shard of a Redis Cluster. Run the copy once for each primary.'];
  if (info === '') {
    const others = mode === undefined ? 'databases or shards' : 'databases';
    return [
      `Only database ${selected} is copied. Redis refused INFO, so other ${others} may have keys too; allow +info to check.`,
    ];
  }
  return otherDatabases(selected, info).map(
    ([database, keys]) =>
      `Database ${database} (${keys} keys) is not copied; copy it with a URL that ends in /${database}.`,
  );
}

function otherDatabases(selected: number, info: string): (readonly [database: number, keys: number])[] {
  return [...info.matchAll(/^db(\d+):keys=(\d+)/gm)]
    .map(([, database, keys]) => [Number(database), Number(keys)] as const)
    .filter(([database]) => database !== selected);
}

/** Returns why Redis refused to read one key, or undefined if the error of `send` concerns more than that key. */
export function keyRefusalReason(error: unknown): string | undefined {
  const reply = error instanceof Error ? messageOf(error.cause) : '';
  // NOPERM also reports a forbidden command, with "permissions to run".
  if (/^NOPERM .*permissions to access/.test(reply)) return 'not readable by the Redis user';
  return reply.startsWith('WRONGTYPE') ? 'type changed during the copy' : undefined;
}
