/** State shared by all connections of a Redis endpoint: SDK clients, scan cursors and statistics. */
import type { Client } from '../../client/client.js';
import { FulcrumError } from '../../core/errors.js';
import type { Clock } from '../../ports/clock.js';
import type { Random } from '../../ports/random.js';
import type { UserClients } from '../gateway/user-clients.js';
import { CredentialStatus } from './credential-status.js';
import { EventFilter } from './pubsub/event-filter.js';
import { KeyChangeFeed } from './pubsub/key-change-feed.js';
import { ErrorReply } from './resp/reply.js';
import { ScanCursors } from './scan-cursors.js';
import { ScriptCache } from './scripting/script-cache.js';
import { ScriptRunner } from './scripting/script-runner.js';
import type { UserEntry, RedisSession } from './session.js';
import { KeyQueues, type KeyStore } from './store/key-queues.js';

const WRONG_PASSWORD = 'WRONGPASS invalid username-password pair or user is disabled.';

export interface ServerDeps {
  /** Client for anonymous connections, or undefined if authentication is required. The caller must close it. */
  readonly client: KeyStore | undefined;
  readonly users: Pick<UserClients, 'use'>;
  readonly clock: Clock;
  readonly random: Random;
  /** Version of the package. */
  readonly version: string;
}

export class ServerContext {
  readonly clock: Clock;
  readonly random: Random;
  readonly version: string;
  readonly scanCursors: ScanCursors;
  readonly scripts = new ScriptCache();
  readonly scriptRunner: ScriptRunner;
  readonly sessions = new Map<number, RedisSession>();
  readonly startedMs: number;
  port = 0;
  commands = 0;
  connections = 0;
  readonly #users: Pick<UserClients, 'use'>;
  readonly #anonymous: UserEntry | undefined;
  /** State per SDK client, shared by all connections of the same user. */
  readonly #stateByClient = new WeakMap<
    KeyStore,
    Pick<UserEntry, 'turns' | 'changeFeed' | 'eventFilter' | 'credentials'>
  >();

  constructor({ client, users, clock, random, version }: ServerDeps) {
    this.clock = clock;
    this.random = random;
    this.version = version;
    this.scanCursors = new ScanCursors(random);
    this.scriptRunner = new ScriptRunner(clock);
    this.startedMs = clock.monotonicMs();
    this.#users = users;
    this.#anonymous = client && this.#createUserEntry(client, undefined, () => undefined);
  }

  /** The anonymous user, or undefined if authentication is required. */
  get anonymousUser(): UserEntry | undefined {
    return this.#anonymous;
  }

  /** Authenticates a token. Throws WRONGPASS if it is invalid. */
  async authenticate(token: string): Promise<UserEntry> {
    try {
      const entry = await new Promise<UserEntry>((resolve, reject) => {
        const stay = (client: Client): Promise<void> =>
          new Promise((leave) => resolve(this.#createUserEntry(client, token.split(':', 1)[0], leave)));
        this.#users.use(token, stay).catch(reject);
      });
      if (!entry.credentials.isRevoked) return entry;
      entry.leave();
      throw new ErrorReply(`${WRONG_PASSWORD} The token is no longer valid.`);
    } catch (error) {
      if (!(error instanceof FulcrumError) || !['UNAUTHENTICATED', 'INVALID_ARGUMENT'].includes(error.code))
        throw error;
      throw new ErrorReply(`${WRONG_PASSWORD} ${error.message}`);
    }
  }

  #createUserEntry(store: KeyStore, user: string | undefined, leave: () => void): UserEntry {
    const { clock, random } = this;
    const eventFilter = new EventFilter();
    const shared = this.#stateByClient.get(store) ?? {
      turns: new KeyQueues({ store, clock, random }),
      changeFeed: new KeyChangeFeed(store, eventFilter),
      eventFilter,
      credentials: new CredentialStatus(store),
    };
    this.#stateByClient.set(store, shared);
    return { store, ...shared, user, leave };
  }
}
