import test from 'ava';
import { Client, credentials, type ServiceError } from '@grpc/grpc-js';
import { ADMIN_SERVICE } from '../../../../src/adapters/grpc/grpc-services.js';
import type { Conflict } from '../../../../src/core/repair/conflict-ledger.js';
import { startWire, TestPipe, type Wire } from '../../transport-harness.js';
import { until } from '../../../until.js';

/** A generic gRPC client that uses only the proto definitions. */
class AdminCaller {
  readonly #client: Client;

  constructor({ server }: Wire) {
    this.#client = new Client(server.address, credentials.createInsecure());
  }

  unary(name: string, message: object): Promise<object> {
    const { path, requestSerialize, responseDeserialize } = ADMIN_SERVICE[name]!;
    return new Promise((resolve, reject) => {
      this.#client.makeUnaryRequest(path, requestSerialize, responseDeserialize, message, (error, reply) => {
        if (error === null) resolve(reply as object);
        else reject(error);
      });
    });
  }

  stream(name: string, message: object): Promise<object[]> {
    const { path, requestSerialize, responseDeserialize } = ADMIN_SERVICE[name]!;
    const replies: object[] = [];
    return new Promise((resolve, reject) => {
      const call = this.#client.makeServerStreamRequest(path, requestSerialize, responseDeserialize, message);
      call.on('data', (reply: object) => replies.push(reply));
      call.on('error', reject);
      call.on('end', () => resolve(replies));
    });
  }
}

const side = (time: number, value: string | null): Conflict['winner'] => ({
  version: { time, incarnation: '00000000000000aa', sub: 0, index: 0 },
  ballot: { time, node: 'client', incarnation: '00000000000000aa', sub: 0 },
  encoding: 'bytes',
  value: value === null ? null : Buffer.from(value),
  valueBytes: value?.length ?? 0,
});

const conflict = (key: string): Conflict => ({
  key,
  discarded: side(1_700_000_000_000_000, 'lost'),
  winner: side(1_700_000_001_000_000, null),
  certain: true,
  heldBy: ['n1', 'n2'],
  seenAt: 1_700_000_002_000_000,
});

test("Status reports the node's identity, policy, peers and repair progress", async (t) => {
  const wire = await startWire();
  const status = (await new AdminCaller(wire).unary('Status', {})) as { peers: object[]; repair: object };
  t.like(status, {
    cluster: 'wire',
    node: 'n1',
    incarnation: '0123456789abcdef',
    policy: 'PC/EC',
    policyEpoch: 4,
    policySettled: false,
    settlingProgress: 0.25,
    replicas: 3,
    nodes: [{ id: 'n1', address: '127.0.0.1:1' }],
    reachable: ['n2'],
    ready: true,
  });
  t.like(status.peers[0], { id: 'n2', verdict: 'alive', roundTripMs: 0.5, clockOffsetMs: -1.5, hints: 3 });
  t.false('roundTripMs' in status.peers[1]!);
  t.false('slowNode' in status);
  t.like(status.repair, { comparing: '', comparisons: 2, conflictsKept: 9, tombstonesCollected: 10 });
  await wire.server.stop();
});

test('ChangePolicy streams progress until the change ends', async (t) => {
  const wire = await startWire();
  const common = { policy: 'PC/EC', policyEpoch: 3, waitingFor: ['n3'], settledShare: 0.5, keys: 7 } as const;
  wire.admin.policySteps = [
    { ...common, phase: 'settling', reason: '' },
    { ...common, phase: 'refused', reason: 'because' },
  ];
  const told = await new AdminCaller(wire).stream('ChangePolicy', { policy: 'PC/EC' });
  t.deepEqual(told, [...wire.admin.policySteps]);
  await wire.server.stop();
});

test('ChangePolicy rejects an unknown policy', async (t) => {
  const wire = await startWire();
  const error = await t.throwsAsync<ServiceError>(new AdminCaller(wire).stream('ChangePolicy', { policy: 'AP' }));
  t.regex(error.details, /PC\/EC, PC\/EL, PA\/EC, PA\/EL, not "AP"/);
  t.deepEqual(error.metadata.get('fulcrum-code'), ['INVALID_ARGUMENT']);
  await wire.server.stop();
});

test('Conflicts returns the recorded conflicts in pages', async (t) => {
  const wire = await startWire();
  wire.admin.ledger = ['a', 'b', 'c'].map(conflict);
  const admin = new AdminCaller(wire);
  const first = (await admin.unary('Conflicts', { limit: 2 })) as { conflicts: object[]; next: string };
  t.is(first.conflicts.length, 2);
  t.like(first.conflicts[0], { key: 'a', certain: true, heldBy: ['n1', 'n2'], seenAtMs: 1_700_000_002_000 });
  t.like((first.conflicts[0] as { discarded: object }).discarded, {
    writer: 'client',
    writtenAtMs: 1_700_000_000_000,
    deleted: false,
    value: Buffer.from('lost'),
    encoding: 'BYTES',
    valueBytes: 4,
  });
  t.like((first.conflicts[0] as { winner: object }).winner, { deleted: true, valueBytes: 0 });
  const rest = (await admin.unary('Conflicts', { after: first.next })) as { conflicts: object[]; next: string };
  t.is(rest.conflicts.length, 1);
  t.is(rest.next, '');
  await t.throwsAsync(admin.unary('Conflicts', { limit: 1_001 }), { message: /at most 1000/ });
  await wire.server.stop();
});

test('connected clients are notified when the cluster information changes', async (t) => {
  let policy: 'PC/EC' | 'PA/EL' = 'PC/EC';
  const hello = { cluster: 'wire', process: { node: 'n1', incarnation: '0123456789abcdef' }, replicas: 1, clock: 1 };
  const wire = await startWire({
    hello: () => ({ ...hello, policy, policyEpoch: 2, nodes: [], move: null, membersEpoch: 1 }),
  });
  const pipe = new TestPipe(wire.server.address);
  await until(() => pipe.hello !== undefined, 'the pipe is open');
  policy = 'PA/EL';
  wire.server.announce();
  await until(() => pipe.hello?.policy === 'PA/EL', 'the client has the new policy');
  pipe.pipe.close();
  await wire.server.stop();
  t.pass();
});

test('ChangeMembers accepts its actions and explains invalid requests', async (t) => {
  const wire = await startWire();
  const caller = new AdminCaller(wire);
  const at = { address: '127.0.0.1:1', clients: '127.0.0.1:2', http: '127.0.0.1:3' };
  await caller.unary('ChangeMembers', { action: 'ADD', node: 'n4', at });
  await caller.unary('ChangeMembers', { action: 'REMOVE', node: 'n1' });
  await caller.unary('ChangeMembers', { action: 'REPLICAS', replicas: 5 });
  await caller.unary('ChangeMembers', { action: 'ACCEPT_LOSS', lost: ['n2', 'n3'] });
  t.deepEqual(wire.admin.asked, [
    { kind: 'add', node: 'n4', at },
    { kind: 'remove', node: 'n1' },
    { kind: 'replicas', replicas: 5 },
    { kind: 'accept-loss', lost: ['n2', 'n3'] },
  ]);
  const wrong = [
    [{ action: 'ADD', node: 'n 4', at }, /"n 4" is not a valid node name/],
    [{ action: 'ADD', node: 'n4' }, /the addresses of n4 must be host:port, not none/],
    [{ action: 'ADD', node: 'n4', at: { ...at, http: 'nowhere' } }, /host:port, not nowhere/],
    [{ action: 'REPLICAS' }, /replication factor must be at least 1/],
    [{}, /action must be ADD, REMOVE, REPLICAS, ZONES, ACCEPT_LOSS or ENABLE_TRANSACTIONS/],
    [{ action: 'ACCEPT_LOSS' }, /ACCEPT_LOSS requires at least one node name/],
    [{ action: 'ADD', node: 'eve', at }, /The membership is unchanged: eve may not/],
  ] as const;
  for (const [request, message] of wrong) await t.throwsAsync(caller.unary('ChangeMembers', request), { message });
  t.is(wire.admin.asked.length, 5, 'only the request for eve passed validation');
  await wire.server.stop();
});

test('Ballots refuses an overlong bound, and Records refuses ballots that do not match its keys', async (t) => {
  const wire = await startWire();
  const caller = new AdminCaller(wire);
  t.like(await caller.unary('Ballots', { from: 'a' }), { keys: ['a'], ballots: [''], through: '' });
  await t.throwsAsync(caller.unary('Ballots', { from: 'a'.repeat(5_000) }), { message: /INVALID_ARGUMENT/ });
  await t.throwsAsync(caller.unary('Records', { keys: ['a', 'b'], ballots: [''] }), { message: /INVALID_ARGUMENT/ });
  await wire.server.stop();
});
