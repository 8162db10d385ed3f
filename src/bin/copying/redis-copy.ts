/** Copies the strings of a running Redis database, with their TTLs. It sends only read commands to Redis. */
import { createClient, ErrorReply, RESP_TYPES } from '@redis/client';
import { VALUE_BYTES_MAX } from '../../core/defaults.js';
import {
  type FulcrumError,
  invalidArgument,
  messageOf,
  permanentRefusal,
  withoutFinalPeriod,
} from '../../core/errors.js';
import { isTtl, keyProblem } from '../../core/limits.js';
import { CommandArgs } from '../../edge/redis/resp/command-args.js';
import { keyIn } from '../../edge/redis/rules/key-names.js';
import type { Client } from '../../index.js';

/** The keys per SCAN. Their values are in memory together. */
const PAGE_KEYS = 256;
const CONNECT_TIMEOUT_MS = 10_000;
/** Longer than the timeout of a bulk write, during which the connection is idle. */
const SILENCE_MS_MAX = 60_000;
const EXAMPLES_MAX = 3;
const AS_BYTES = { typeMapping: { [RESP_TYPES.BLOB_STRING]: Buffer } };

interface Skipped {
  count: number;
  readonly examples: string[];
}

export class RedisCopy {
  copied = 0;
  /** Keys that expired or were deleted between listing and reading. */
  vanished = 0;
  /** Keys that cannot be copied, by Redis type or other reason. */
  readonly skipped = new Map<string, Skipped>();
  readonly #redis;
  /** The server's address without credentials, for messages. */
  readonly #host: string;
  readonly #database: number;

  constructor(address: string) {
    const url = URL.canParse(address) ? new URL(address) : undefined;
    if (url === undefined || !/^rediss?:$/.test(url.protocol) || url.host === '' || !/^(\/\d*)?$/.test(url.pathname)) {
      const form = 'redis://[USER:PASSWORD@]HOST[:PORT][/DATABASE], or rediss:// for TLS';
      throw invalidArgument(`--from must be ${form}. Nothing was done. Name a Fulcrum source with --nodes`);
    }
    if (/%(?![0-9a-f]{2})/i.test(url.username + url.password))
      throw invalidArgument('The credentials in --from must be percent-encoded: write % as %25. Nothing was done');
    this.#host = url.host;
    this.#database = Number(url.pathname.slice(1));
    this.#redis = createClient({
      url: address,
      RESP: 2,
      disableClientInfo: true,
      socket: { reconnectStrategy: false, connectTimeout: CONNECT_TIMEOUT_MS, socketTimeout: SILENCE_MS_MAX },
    });
    // A connection error also rejects the pending commands, which report it.
    this.#redis.on('error', () => undefined);
  }

  /** Connects. Returns the number of keys, if the server tells it, and warnings about keys that the copy cannot see. */
  async open(): Promise<{ total: number | undefined; warnings: string[] }> {
    await this.#redis.connect().catch((error: unknown) => Promise.reject(this.#failure(error)));
    // Managed services and ACLs may forbid these commands.
    const optional = (command: string): Promise<unknown> => this.#send([command]).catch(() => undefined);
    const [size, reply] = await Promise.all([optional('DBSIZE'), optional('INFO')]);
    const info = Buffer.isBuffer(reply) ? reply.toString() : '';
    const warnings = [...info.matchAll(/^db(\d+):keys=(\d+)/gm)]
      .filter(([, database]) => Number(database) !== this.#database)
      .map(([, database, keys]) => `Database ${database} (${keys} keys) is not copied; add /${database} to the URL.`);
    if (/^cluster_enabled:1/m.test(info))
      warnings.push('This server is one shard of a Redis Cluster. Run the copy once for each primary.');
    return { total: typeof size === 'number' ? size : undefined, warnings };
  }

  /** Copies every key, and calls `tell` with the number of keys handled so far. */
  async run(to: Pick<Client, 'put'>, tell: (keys: number) => void): Promise<void> {
    let [cursor, handled] = ['0', 0];
    do {
      const [next, keys] = await this.#send<[Buffer, Buffer[]]>(['SCAN', cursor, 'COUNT', String(PAGE_KEYS)]);
      const outcomes = await Promise.allSettled(keys.map((key) => this.#copy(key, to)));
      for (const outcome of outcomes) if (outcome.status === 'rejected') throw outcome.reason;
      tell((handled += keys.length));
      cursor = next.toString();
    } while (cursor !== '0');
  }

  close(): void {
    if (this.#redis.isOpen) this.#redis.destroy();
  }

  async #copy(name: Buffer, to: Pick<Client, 'put'>): Promise<void> {
    const key = keyIn(CommandArgs.of([name]), 0);
    const type = await this.#send<string>(['TYPE', name]);
    if (type !== 'string' && type !== 'none') return this.#skip(type, key);
    if (keyProblem(key) !== undefined) return this.#skip('key empty or too long', key);
    // Redis strings can be 512 MiB, so the size is checked before the value is read.
    if ((await this.#send<number>(['STRLEN', name])) > VALUE_BYTES_MAX) return this.#skip('value over 1 MiB', key);
    const [value, leftMs] = await Promise.all([
      this.#send<Buffer | null>(['GET', name]),
      this.#send<number>(['PTTL', name]),
    ]);
    // PTTL is -1 for a key without expiry, and -2 for a missing key.
    if (value === null || leftMs === -2 || leftMs === 0) {
      this.vanished += 1;
      return;
    }
    const ttlMs = leftMs === -1 ? undefined : leftMs;
    if (ttlMs !== undefined && !isTtl(ttlMs)) return this.#skip('TTL over 100 years', key);
    await to.put(key, value, { level: 'QUORUM', ttlMs });
    this.copied += 1;
  }

  #skip(reason: string, key: string): void {
    const skipped = this.skipped.get(reason) ?? { count: 0, examples: [] };
    this.skipped.set(reason, skipped);
    skipped.count += 1;
    if (skipped.examples.length < EXAMPLES_MAX) skipped.examples.push(key.slice(0, 100));
  }

  async #send<Reply>(command: (string | Buffer)[]): Promise<Reply> {
    try {
      return await this.#redis.sendCommand<Reply>(command, AS_BYTES);
    } catch (error) {
      throw this.#failure(error);
    }
  }

  #failure(error: unknown): FulcrumError {
    const cause = withoutFinalPeriod(messageOf(error) || String((error as NodeJS.ErrnoException).code));
    if (!(error instanceof ErrorReply))
      return permanentRefusal('UNAVAILABLE', `Redis at ${this.#host} cannot be reached (${cause})`, error);
    const remedy = /^(NOAUTH|WRONGPASS|NOPERM)/.test(cause) ? '. Check the user and password in --from' : '';
    return invalidArgument(`Redis at ${this.#host} answered: ${cause}${remedy}`, error);
  }
}
