/**
 * Resolves host names for every outgoing connection of this process. A look-up cannot be cancelled and occupies a
 * thread of libuv's pool, which the write-ahead log also uses, so connections share look-ups and their results.
 */
import dns, { type LookupAddress } from 'node:dns';
import { isIP, type LookupFunction } from 'node:net';
import { LOOKUP_TIMEOUT_MS } from '../../core/defaults.js';
import { setRealTimer } from './real-timers.js';

/**
 * Maximum concurrent DNS look-ups: half of libuv's default thread pool. With a limit of one, a name that never resolves
 * would delay all others.
 */
const CONCURRENT_LOOKUPS_MAX = 2;
/** How long a connection waits for new addresses if earlier ones are known. */
const REFRESH_WAIT_MS = 100;
/** A result is reused for this multiple of its look-up's duration, so a slow resolver is asked less often. */
const REUSE_FACTOR = 2;
/** A look-up is reported as slow after this long. */
const SLOW_MS = 1_000;

type Addresses = readonly LookupAddress[];

class LookupError extends Error {
  constructor(host: string, what: string, cause?: unknown) {
    super(`the DNS look-up of ${host} ${what}`, { cause });
  }
}

interface HostCacheEntry {
  /** The last addresses found, or the error if there are none. Undefined until the first look-up ends. */
  result: Addresses | LookupError | undefined;
  reuseUntilMs: number;
  /** The look-up that is queued or running. */
  pending: Promise<void> | undefined;
}

const hosts = new Map<string, HostCacheEntry>();
const queue: (() => void)[] = [];
const slowListeners = new Set<(host: string, tookMs: number) => void>();
let runningLookups = 0;

/** Returns the addresses of a host name. Rejects with a LookupError. */
export async function resolveHost(name: string): Promise<Addresses> {
  const host = hosts.get(name) ?? { result: undefined, reuseUntilMs: -Infinity, pending: undefined };
  hosts.set(name, host);
  if (performance.now() >= host.reuseUntilMs) {
    host.pending ??= refresh(name, host);
    const isDone = await finishesWithin(hasCachedAddresses(name) ? REFRESH_WAIT_MS : LOOKUP_TIMEOUT_MS, host.pending);
    if (!isDone && !hasCachedAddresses(name))
      throw new LookupError(name, `did not finish within ${LOOKUP_TIMEOUT_MS} ms`);
  }
  if (host.result instanceof LookupError) throw host.result;
  return host.result!;
}

/**
 * Returns the look-up that a connection to `host` has to wait for, or undefined if it can start at once. Callers start
 * their time limits after it. Rejects with a LookupError.
 */
export function requiredLookup(host: string): Promise<unknown> | undefined {
  return host === '' || isIP(host) !== 0 || hasCachedAddresses(host) ? undefined : resolveHost(host);
}

/** The `lookup` option for sockets. */
export const sharedLookup: LookupFunction = (name, { all }, done) => {
  resolveHost(name).then(
    // Leave the promise chain, so that an exception in the socket's code is not turned into a rejection.
    (addresses) =>
      process.nextTick(() =>
        all === true ? done(null, [...addresses]) : done(null, addresses[0]!.address, addresses[0]!.family),
      ),
    (error: unknown) => process.nextTick(done, error, []),
  );
};

/** Calls `listener` after each slow look-up. */
export function onSlowLookup(listener: (host: string, tookMs: number) => void): void {
  slowListeners.add(listener);
}

function hasCachedAddresses(name: string): boolean {
  return Array.isArray(hosts.get(name)?.result);
}

async function refresh(name: string, host: HostCacheEntry): Promise<void> {
  if (runningLookups < CONCURRENT_LOOKUPS_MAX) runningLookups += 1;
  else await new Promise<void>((start) => queue.push(start));
  const startedMs = performance.now();
  try {
    host.result = await new Promise<Addresses>((resolve, reject) => {
      dns.lookup(name, { all: true }, (error, addresses) => (error === null ? resolve(addresses) : reject(error)));
    });
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    // Keep the cached addresses if the resolver fails, but discard them if the name no longer exists.
    if (code === 'ENOTFOUND' || !hasCachedAddresses(name))
      host.result = new LookupError(name, `failed (${code ?? message})`, error);
  }
  const tookMs = performance.now() - startedMs;
  host.reuseUntilMs = performance.now() + Math.min(REUSE_FACTOR * tookMs, LOOKUP_TIMEOUT_MS);
  host.pending = undefined;
  const next = queue.shift();
  if (next === undefined) runningLookups -= 1;
  else next();
  if (tookMs >= SLOW_MS) for (const listener of slowListeners) listener(name, Math.round(tookMs));
}

/** Resolves with whether `work` finished in time. */
function finishesWithin(timeoutMs: number, work: Promise<void>): Promise<boolean> {
  return new Promise((resolve) => {
    const timer = setRealTimer(timeoutMs, () => resolve(false));
    void work.then(() => {
      timer.cancel();
      resolve(true);
    });
  });
}
