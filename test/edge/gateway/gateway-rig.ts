/** Starts a real HTTP gateway in front of a scripted cluster with a fake clock. */
import { setImmediate as turnOfTheLoop } from 'node:timers/promises';
import type { ExecutionContext } from 'ava';
import { UploadBudget } from '../../../src/core/limits/upload-budget.js';
import type { FreshnessOptions } from '../../../src/edge/gateway/cache-directives.js';
import { startGateway, type Gateway } from '../../../src/edge/gateway/gateway.js';
import { UserClients } from '../../../src/edge/gateway/user-clients.js';
import type { Log } from '../../../src/ports/log.js';
import type { MetricFamily } from '../../../src/ports/metrics.js';
import { connected, type Connected } from '../../client/client-fixture.js';
import { CorrectRegisters } from '../../client/linearizable-registers.js';

const silent = (): void => undefined;
const log: Log = { debug: silent, info: silent, warn: silent, error: silent };

export interface Served extends Connected {
  readonly registers: CorrectRegisters;
  readonly gateway: Gateway;
  readonly uploads: UploadBudget;
  readonly url: string;
  readonly collected: () => readonly MetricFamily[];
  readonly ask: (path: string, init?: RequestInit) => Promise<Response>;
  /** Returns the number of reads that reached the cluster. */
  readonly gets: () => number;
}

const AGES = { freshMs: 10_000, refreshMs: 0, fallbackMs: 0 };

export async function served(
  t: ExecutionContext,
  given: Partial<FreshnessOptions> = {},
  allowedOrigins: readonly string[] = [],
  hasUsers = false,
): Promise<Served> {
  const ages = { ...AGES, ...given };
  const nearCache = {
    maxAgeMs: ages.freshMs,
    staleWhileRevalidateMs: ages.refreshMs,
    fallbackMs: ages.fallbackMs,
  };
  const here = await connected({ nearCache, hedge: false });
  const registers = new CorrectRegisters(here.clock);
  here.cluster.script = (_, request) => registers.answer(request);
  let collect: () => readonly MetricFamily[] = () => [];
  const uploads = new UploadBudget(here.clock, 1 / 32);
  const gateway = await startGateway({
    ...ages,
    client: here.client,
    ...(hasUsers && { users: new UserClients(() => Promise.resolve(here.client)) }),
    host: '127.0.0.1',
    port: 0,
    allowedOrigins,
    uploads,
    clock: here.clock,
    log,
    metrics: (families) => {
      collect = families;
      return { scrape: () => Promise.resolve({ contentType: 'text/plain', text: 'up 1\n' }) };
    },
  });
  t.teardown(() => gateway.close());
  const url = `http://127.0.0.1:${gateway.port}`;
  return {
    ...here,
    registers,
    gateway,
    uploads,
    url,
    collected: () => collect(),
    ask: (path, init) => pumped(here, fetch(`${url}${path}`, init)),
    gets: () => here.cluster.received.filter(({ request }) => request.kind === 'get').length,
  };
}

/** Advances the fake clock in steps of `stepMs` until the promise settles. */
export async function pumped<T>({ clock }: Connected, answer: Promise<T>, stepMs = 0): Promise<T> {
  const state = { isThere: false };
  const end = (): void => void (state.isThere = true);
  answer.then(end, end);
  while (!state.isThere) {
    await clock.pass(stepMs);
    await turnOfTheLoop();
  }
  return answer;
}
