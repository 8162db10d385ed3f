/** Replaces `dns.lookup` in this process. Names under `.test` resolve to loopback, and no real resolver is asked. */
import dns, { type LookupAddress, type LookupOptions } from 'node:dns';
import { isIP } from 'node:net';

type Done = (error: Error | null, found?: string | LookupAddress[], family?: number) => void;

export interface FakeName {
  delayMs: number;
  address?: string;
  /** The error code with which look-ups fail. */
  failure?: string | undefined;
}

export const fakeDns = {
  names: new Map<string, FakeName>(),
  asked: [] as string[],
  running: 0,
  maxRunning: 0,
  count: (name: string): number => fakeDns.asked.filter((one) => one === name).length,
};

const realLookup = dns.lookup;
dns.lookup = ((name: string, options: LookupOptions, done: Done): void => {
  if (isIP(name) !== 0) return realLookup(name, options, done);
  const { delayMs, address = '127.0.0.1', failure } = fakeDns.names.get(name) ?? { delayMs: 0, failure: 'ENOTFOUND' };
  fakeDns.asked.push(name);
  fakeDns.running += 1;
  fakeDns.maxRunning = Math.max(fakeDns.maxRunning, fakeDns.running);
  setTimeout(() => {
    fakeDns.running -= 1;
    if (failure !== undefined) done(Object.assign(new Error(`getaddrinfo ${failure} ${name}`), { code: failure }));
    else if (options.all === true) done(null, [{ address, family: 4 }]);
    else done(null, address, 4);
  }, delayMs);
}) as typeof dns.lookup;

// grpc-js's own resolver would use this function.
dns.promises.lookup = (name: string): Promise<never> =>
  Promise.reject(new Error(`the look-up of ${name} was not shared`));
