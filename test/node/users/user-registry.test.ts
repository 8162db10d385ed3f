import test from 'ava';
import type { ErrorDetails } from '../../../src/core/errors.js';
import type { Reply, Request } from '../../../src/core/requests/request.js';
import type { UserChange } from '../../../src/ports/access.js';
import type { Kv } from '../../../src/ports/kv.js';
import { AuthorizedKv } from '../../../src/node/users/authorized-kv.js';
import type { UserRegistry } from '../../../src/node/users/user-registry.js';
import { FakeKv } from '../../adapters/transport-harness.js';
import { FakeClock } from '../../client/fake-clock.js';
import { hash, createRegistry, known } from './user-registry-fixture.js';

const ADA = { action: 'add', name: 'ada', grants: { read: ['a'], write: [], admin: [] } } as const;
const NOBODY = { token: undefined, certificate: undefined };

function changed(users: UserRegistry, change: UserChange): string | undefined {
  let told: [ErrorDetails | null, string?] | undefined;
  users.changeUser(change, (...answer) => (told = answer));
  return told?.[0]?.message ?? told?.[1];
}

function isServed(users: UserRegistry, token?: string): boolean {
  const who = users.identify({ token, certificate: undefined });
  return !('code' in who) && who.grants !== undefined;
}

test('a cluster without users allows all access, unless other hosts can reach the node', (t) => {
  t.true(isServed(createRegistry()));
  t.like(createRegistry({ isInsecure: false }).identify(NOBODY), { code: 'UNAUTHENTICATED' });
  for (const isInsecure of [true, false]) {
    const users = createRegistry({ isInsecure, known: known() });
    t.true(isServed(users, 'root:secret'));
    t.false('code' in users.identify({ token: undefined, certificate: 'root' }));
    for (const token of ['root:other', 'root:', 'secret', ':', ''])
      t.like(users.identify({ token, certificate: 'root' }), { code: 'UNAUTHENTICATED' }, token);
  }
});

test('an unchanged user list is rarely reloaded: twice a minute if there are no users', async (t) => {
  const [own, clock] = [new FakeKv(), new FakeClock()];
  const users = createRegistry({ own, clock });
  users.start();
  for (let beats = 0; beats < 600; beats += 1) {
    users.heard(0);
    await clock.pass(100);
  }
  t.true(own.asked.length <= 3, `${own.asked.length} reads in a minute`);
  changed(users, ADA);
  users.heard(1);
  own.asked.length = 0;
  await clock.pass(60_000);
  t.true(own.asked.length >= 29 && own.asked.length <= 31, `${own.asked.length} reads in a minute with users`);
  users.stop();
});

test('a node reloads the user list immediately when a peer reports a newer epoch', (t) => {
  const own = new FakeKv();
  const [here, there] = [createRegistry({ own }), createRegistry({ own })];
  const token = changed(here, ADA)!;
  t.true(isServed(there), 'the node has not received the new epoch yet');
  there.heard(here.epoch);
  t.false(isServed(there));
  t.true(isServed(there, token));
  t.is(there.epoch, here.epoch);
});

test('until the user list is loaded, a node serves only root and returns retryable errors to others', async (t) => {
  const [own, clock] = [new FakeKv(), new FakeClock()];
  const error = { code: 'UNAVAILABLE', message: 'not yet', definite: true, retryable: true } as const;
  own.override = { kind: 'error', error };
  const users = createRegistry({ own, clock, known: 'torn' });
  users.start();
  const inner = new FakeKv();
  const ask = (token?: string): Reply | undefined => {
    const who = users.identify({ token, certificate: undefined });
    let answer: Reply | undefined;
    const get = { kind: 'get', key: 'a', level: null, allowStale: false, timeoutMs: 1 } as const;
    if ('code' in who) return { kind: 'error', error: who };
    new AuthorizedKv(inner, users).execute(get, (reply) => (answer = reply), { client: '', connection: '', who });
    return answer;
  };
  t.like(ask(), { error: { code: 'UNAVAILABLE', definite: true, retryable: true, reason: 'starting' } });
  own.override = { kind: 'error', error: { ...error, missing: ['n2', 'n3'] } };
  await clock.pass(100);
  t.like(ask(), { error: { missing: ['n2', 'n3'], reason: undefined } }, 'clients do not wait for a cut-off node');
  t.is(ask('root:secret')?.kind, 'value');
  t.false(users.isKnown);
  own.override = undefined;
  await clock.pass(100);
  t.true(users.isKnown);
  t.is(ask()?.kind, 'value');
  users.stop();
});

test('removing the last user keeps authentication on until it is explicitly disabled', (t) => {
  const users = createRegistry();
  changed(users, ADA);
  t.regex(changed(users, { action: 'open' })!, /still has users \(1\): remove them first/);
  changed(users, { action: 'remove', name: 'ada' });
  t.false(isServed(users));
  t.true(isServed(users, 'root:secret'));
  t.is(changed(users, { action: 'open' }), undefined);
  t.true(isServed(users));
  t.regex(changed(createRegistry({ isInsecure: false }), { action: 'open' })!, /--insecure/);
});

/** Holds each reply until the test releases it. */
class SlowKv implements Kv {
  readonly waiting: (() => void)[] = [];

  constructor(private readonly kv: Kv) {}

  execute(request: Request, done: (reply: Reply) => void): void {
    this.kv.execute(request, (reply) => this.waiting.push(() => done(reply)));
  }
}

test('a delayed read of the user list does not restore a removed user', (t) => {
  const own = new FakeKv();
  const token = changed(createRegistry({ own }), ADA)!;
  const slow = new SlowKv(own);
  const users = createRegistry({ own: slow });
  const goOn = (): void => slow.waiting.splice(0).forEach((answer) => answer());
  users.confirm(() => undefined);
  goOn();
  t.true(isServed(users, token));
  const [late] = [users.confirm(() => undefined), slow.waiting.splice(0)].slice(1) as [(() => void)[]];
  users.changeUser({ action: 'remove', name: 'ada' }, () => undefined);
  goOn();
  goOn();
  t.false(isServed(users, token));
  late.forEach((answer) => answer());
  t.false(isServed(users, token));
});

test('an unknown user and a wrong token take the same work and produce the same error', (t) => {
  const hashed: string[] = [];
  const tokens = { make: () => '', hash: (token: string) => (hashed.push(token), hash(token)) };
  const ada = { name: 'ada', read: ['a'], write: [], admin: [], token: hash('ada:secret') };
  const users = createRegistry({ tokens, known: known(ada) });
  const [wrong, unknown] = ['ada:other', 'eve:other'].map((token) => users.identify({ token, certificate: undefined }));
  t.deepEqual(hashed, ['ada:other', 'eve:other']);
  const said = (who: typeof wrong): string => (who as ErrorDetails).message.replace(/ada|eve/, 'NAME');
  t.is(said(wrong), said(unknown));
  t.false(said(wrong).includes('other'));
});
