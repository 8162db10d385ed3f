/** Tests the errors that AdminClient reports for failed calls. */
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
