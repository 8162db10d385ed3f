import test from 'ava';
import { NO_BALLOT } from '../../src/core/register/ballot.js';
import { NO_VERSION } from '../../src/core/register/version.js';
import type { Reply } from '../../src/core/requests/request.js';
import type { Grants } from '../../src/core/access/permissions.js';
import { InProcessTransport } from '../../src/node/in-process-transport.js';
import type { Access } from '../../src/ports/access.js';
import type { PipeEvents } from '../../src/ports/pipe.js';
import { FakeKv, HELLO } from '../adapters/transport-harness.js';
import { FakeClock } from '../client/fake-clock.js';
import { hash, createRegistry, known } from './users/user-registry-fixture.js';

const ADA = { name: 'ada', read: [''], write: [''], admin: [], token: hash('ada:secret') };
const GET = { kind: 'get', key: 'k', level: 'ONE', allowStale: false, timeoutMs: 100 } as const;

/** The events that the client received, in order. */
class Told implements PipeEvents {
  readonly all: unknown[][] = [];
  opened = (): unknown => this.all.push(['opened']);
  changed = (): unknown => this.all.push(['changed']);
  replied = (batch: readonly { readonly id: number; readonly reply: Reply }[]): unknown =>
    this.all.push(['replied', ...batch.map(({ id, reply }) => `${id} ${reply.kind}`)]);
  echoed = (ids: readonly number[]): unknown => this.all.push(['echoed', ...ids]);
  closed = (reason: Error & { readonly code?: string }): unknown => this.all.push(['closed', reason.code]);
}

function pipes(users: Access = createRegistry(), kv = new FakeKv()) {
  const clock = new FakeClock();
  const all = new InProcessTransport({
    kv,
    access: users,
    hello: () => HELLO,
    now: () => HELLO.clock,
    clock,
  });
  return { clock, all, told: new Told() };
}

test('an in-process client receives a Hello, then one batch of replies per event loop iteration', async (t) => {
  const { clock, all, told } = pipes();
  const pipe = all.open('redis', undefined, told);
  await clock.turn();
  pipe.send([1, 2].map((id) => ({ id, request: GET })));
  pipe.echo([{ id: 3 }]);
  await clock.turn();
  all.announce();
  all.stop();
  pipe.send([{ id: 4, request: GET }]);
  await clock.turn();
  t.deepEqual(told.all, [
    ['opened'],
    ['replied', '1 value', '2 value'],
    ['echoed', 3],
    ['changed'],
    ['closed', undefined],
  ]);
});

test('a batch of replies has at most 1 MiB of values to decode', async (t) => {
  const kv = new FakeKv();
  const value = new Uint8Array(500_000);
  kv.stored.set('k', { value, encoding: 'msgpack', version: NO_VERSION, accepted: NO_BALLOT });
  const { clock, all, told } = pipes(undefined, kv);
  all.open('redis', undefined, told).send([1, 2, 3].map((id) => ({ id, request: GET })));
  await clock.turn();
  await clock.turn();
  t.deepEqual(told.all, [['opened'], ['replied', '1 value', '2 value'], ['replied', '3 value']]);
});

test('an in-process stream requires a valid user and closes when that user is removed', async (t) => {
  const users = createRegistry({ known: known(ADA) });
  const who: { name: string; grants: Grants | undefined } = { name: 'ada', grants: ADA };
  const identify: Access['identify'] = (shown) => (shown.token === 'ada:secret' ? who : users.identify(shown));
  const { clock, all, told } = pipes({ identify, refusal: (...asked) => users.refusal(...asked) });
  t.throws(() => all.open('redis', ':', told), { code: 'UNAUTHENTICATED' });
  all.open('redis', 'ada:secret', told);
  await clock.turn();
  all.usersChanged();
  t.deepEqual(told.all, [['opened']]);
  who.grants = undefined;
  all.usersChanged();
  t.deepEqual(told.all.at(-1), ['closed', 'UNAUTHENTICATED']);
});
