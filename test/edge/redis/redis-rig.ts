/** Starts a Redis endpoint on an in-memory store. */
import { systemClock } from '../../../src/adapters/system/system-clock.js';
import { SkewedClock } from '../../../src/adapters/system/skewed-clock.js';
import { systemRandom } from '../../../src/adapters/system/system-random.js';
import type { Client } from '../../../src/client/client.js';
import { FulcrumError } from '../../../src/core/errors.js';
import { UploadBudget } from '../../../src/core/limits/upload-budget.js';
import { startRedisServer, type RedisServer } from '../../../src/edge/redis/redis-server.js';
import type { Clock } from '../../../src/ports/clock.js';
import type { Log } from '../../../src/ports/log.js';
import { MemoryStore } from './memory-store.js';
import { RawRedis } from './raw-redis.js';

const silent = (): void => undefined;
const log: Log = { debug: silent, info: silent, warn: silent, error: silent };

/** Real timers with a frozen wall clock, so that TTL tests do not depend on the machine's speed. */
class FrozenClock implements Clock {
  readonly monotonicMs = (): number => systemClock.monotonicMs();
  readonly setTimer: Clock['setTimer'] = (delayMs, run) => systemClock.setTimer(delayMs, run);
  readonly defer: Clock['defer'] = (run) => systemClock.defer(run);
  #micros = systemClock.physicalMicros();

  physicalMicros(): number {
    return this.#micros;
  }

  pass(ms: number): void {
    this.#micros += ms * 1_000;
  }
}

export interface TestEndpoint {
  readonly clock: FrozenClock;
  readonly store: MemoryStore;
  readonly server: RedisServer;
  readonly redis: RawRedis;
  readonly another: () => Promise<RawRedis>;
}

interface Teardown {
  teardown(run: () => void | Promise<void>): void;
}

/** Starts an endpoint and connects to it. With `hasUsers`, it requires the token `ada:lovelace`. */
export async function startTestEndpoint(
  t: Teardown,
  { hasUsers = false, clockErrorMs = 0, uploads = new UploadBudget(systemClock) } = {},
): Promise<TestEndpoint> {
  const clock = new FrozenClock();
  const store = new MemoryStore(clock);
  const users = {
    use: async <T>(token: string, run: (client: Client, keepOpen: () => void) => Promise<T>): Promise<T> => {
      if (token === 'ada:lovelace') return run(store as unknown as Client, silent);
      const message = 'unknown token';
      throw new FulcrumError({ code: 'UNAUTHENTICATED', message, definite: true, retryable: false });
    },
  };
  const endpointClock = new SkewedClock(clock);
  endpointClock.set({ offsetMs: clockErrorMs, driftPpm: 0 });
  const server = await startRedisServer({
    client: hasUsers ? undefined : store,
    users,
    clock: endpointClock,
    random: systemRandom,
    version: '0.0.0',
    host: '127.0.0.1',
    port: 0,
    log,
    uploads,
  });
  const another = (): Promise<RawRedis> => RawRedis.connect(t, server.port);
  const redis = await another();
  t.teardown(() => server.close());
  return { clock, store, server, redis, another };
}
