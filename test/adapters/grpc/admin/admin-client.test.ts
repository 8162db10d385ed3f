/** Tests the errors that AdminClient reports for failed calls. */
import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import test, { type ExecutionContext } from 'ava';
import { AdminClient } from '../../../../src/adapters/grpc/admin/admin-client.js';
import type { GrpcServerOptions } from '../../../../src/adapters/grpc/grpc-server.js';
import { MsgpackValueCodec } from '../../../../src/adapters/wire/value-codec.js';
import type { UserService } from '../../../../src/ports/access.js';
import { startWire } from '../../transport-harness.js';

async function connected(t: ExecutionContext, options: Partial<GrpcServerOptions> = {}) {
  const { server } = await startWire(options);
  const client = new AdminClient(server.address, new MsgpackValueCodec());
  t.teardown(async () => {
    client.close();
    await server.stop();
  });
  return { server, client };
}

test("a rejection keeps the node's message and its definite and retryable flags", async (t) => {
  const { client } = await connected(t);
  const refusalOf = (node: string) => t.throwsAsync(client.changeMembers({ kind: 'remove', node }, 5_000));
  t.like(await refusalOf('eve'), {
    code: 'INVALID_ARGUMENT',
    message: 'The membership is unchanged: eve may not.',
    definite: true,
    retryable: false,
  });
  t.like(await refusalOf('early'), {
    code: 'UNAVAILABLE',
    message: 'The membership is unchanged: not now. Retry the request.',
    definite: true,
    retryable: true,
  });
  t.like(await refusalOf('unsure'), {
    code: 'OUTCOME_UNKNOWN',
    message: 'The membership change may or may not have been accepted: no response. Retry the same request.',
    definite: false,
    retryable: true,
  });
});

test('a user change with an unknown outcome is not reported as a definite failure', async (t) => {
  const unknown = { code: 'OUTCOME_UNKNOWN', message: 'Who knows.', definite: false, retryable: false } as const;
  const changeUser: UserService['changeUser'] = (_change, done) => done(unknown);
  const { client } = await connected(t, { users: { changeUser } as UserService });
  t.like(await t.throwsAsync(client.changeUser({ action: 'remove', name: 'ada' }, 5_000)), unknown);
});

test('a membership change without a response is not a definite failure', async (t) => {
  const { server, client } = await connected(t);
  await server.stop();
  const error = await t.throwsAsync(client.changeMembers({ kind: 'remove', node: 'n1' }, 5_000));
  t.like(error, { code: 'UNAVAILABLE', definite: false, retryable: true });
});

test.serial('a call after a long idle time does not use a connection that a firewall may have forgotten', async (t) => {
  const { server } = await connected(t);
  const sockets: Socket[] = [];
  const firewall = createServer((near) => {
    const far = connect(Number(server.address.split(':').at(-1)), '127.0.0.1');
    for (const socket of [near, far]) sockets.push(socket.on('error', () => undefined));
    near.pipe(far).pipe(near);
  });
  await once(firewall.listen(0, '127.0.0.1'), 'listening');
  const client = new AdminClient(`127.0.0.1:${(firewall.address() as AddressInfo).port}`, new MsgpackValueCodec());
  const { now } = Date;
  t.teardown(() => {
    Date.now = now;
    client.close();
    firewall.close();
    for (const socket of sockets) socket.destroy();
  });
  let nowMs = now();
  Date.now = () => nowMs;
  for (let call = 0; call < 2; call += 1) await client.conflicts('', 1, 20_000);
  t.is(sockets.length, 2, 'calls in quick succession share a connection');
  for (const socket of sockets) socket.unpipe();
  nowMs += 60_000;
  await t.notThrowsAsync(client.conflicts('', 1, 20_000));
});
