import test from 'ava';
import { requiredLookup, resolveHost } from '../../../src/adapters/system/host-lookup.js';
import { until } from '../../until.js';
import { fakeDns } from './fake-dns.js';

const addressOf = async (name: string): Promise<string> => (await resolveHost(name))[0]!.address;

/** Resolves the name until the resolver is asked again, and returns that call's result. */
function afterRefresh(name: string): Promise<string> {
  const before = fakeDns.count(name);
  return until<string>(async () => {
    const address = await addressOf(name);
    return fakeDns.count(name) > before && address;
  });
}

test.serial('many connections share one look-up per name, and at most two look-ups run at once', async (t) => {
  const names = ['a', 'b', 'c', 'd', 'e'].map((name) => `${name}.test`);
  for (const name of names) fakeDns.names.set(name, { delayMs: 20 });
  await Promise.all(names.flatMap((name) => Array.from({ length: 50 }, () => resolveHost(name))));
  t.deepEqual(fakeDns.asked, names);
  t.is(fakeDns.maxRunning, 2);
});

test.serial('an IP address needs no look-up', (t) => {
  t.is(requiredLookup('127.0.0.1'), undefined);
  t.is(requiredLookup('::1'), undefined);
});

test.serial('the cached address is used during a slow DNS lookup, and the new one after it', async (t) => {
  fakeDns.names.set('moved.test', { delayMs: 0 });
  await resolveHost('moved.test');
  fakeDns.names.set('moved.test', { delayMs: 400, address: '127.0.0.2' });
  t.is(await afterRefresh('moved.test'), '127.0.0.1');
  await until(() => fakeDns.running === 0);
  t.is(await addressOf('moved.test'), '127.0.0.2');
});

test.serial(
  'the cached address is kept if the DNS resolver fails, and dropped if the host name no longer exists',
  async (t) => {
    fakeDns.names.set('flaky.test', { delayMs: 0 });
    await resolveHost('flaky.test');
    fakeDns.names.set('flaky.test', { delayMs: 0, failure: 'EAI_AGAIN' });
    t.is(await afterRefresh('flaky.test'), '127.0.0.1');
    fakeDns.names.delete('flaky.test');
    await t.throwsAsync(afterRefresh('flaky.test'), { message: 'the DNS look-up of flaky.test failed (ENOTFOUND)' });
  },
);
