/** An attacker who can reach a node's port must not be able to write by impersonating a peer. */
import { randomBytes } from 'node:crypto';
import { status, credentials, type ClientDuplexStream, type StatusObject } from '@grpc/grpc-js';
import test from 'ava';
import { startCluster, type LocalCluster } from '../../../cluster/index.js';
import { CallerProof } from '../../../src/adapters/grpc/peer-auth.js';
import { encodeLinkHello, encodeRequestFrame } from '../../../src/adapters/wire/link-frames.js';
import type { Client } from '../../../src/index.js';
import { stateOf } from '../../conformance/records.js';
import { ending, RawClient } from '../../adapters/transport-harness.js';
import { Authority, certificateFolder } from '../edge/certificates.js';
import { untilAnswered } from '../calls/client-helpers.js';

const LINK = '/fulcrum.v1.Peer/Link';
const KEY = 'balance';

/** Builds the peer messages that would overwrite `KEY`: a hello, and an accept with the highest ballot. */
function forgery(cluster: LocalCluster, to: string): Buffer[] {
  const process = { node: to === 'n1' ? 'n2' : 'n1', incarnation: 'a'.repeat(16) };
  const members = { nodes: cluster.nodes.map(({ id }) => id), replicas: 3 };
  const log = { log: 'b'.repeat(16), position: 1_000 };
  const epochs = { policy: 1, config: 1 };
  const hello = {
    cluster: cluster.name,
    process,
    epochs,
    members,
    to,
    link: 1,
    bulk: false,
    log,
  };
  const ballot = { ...process, time: Date.now() * 1_000, sub: 0 };
  const messages = [{ kind: 'accept' as const, key: KEY, ballot, state: stateOf({ value: Buffer.from('forged') }) }];
  return [encodeLinkHello(hello), encodeRequestFrame({ kind: 'accept', id: 1, bulk: false, epochs, messages }, 0)];
}

async function attack(raw: RawClient, messages: readonly Buffer[]): Promise<StatusObject> {
  const call: ClientDuplexStream<Buffer, Buffer> = raw.stream(LINK);
  for (const message of messages) call.write(message);
  return ending(call);
}

async function isUntouched(client: Client): Promise<boolean> {
  const { value, receipt } = await client.get(KEY, { level: 'ALL' });
  return value === 100 && receipt.guarantee === 'linearizable';
}

test('a caller without the cluster secret cannot impersonate a node', async (t) => {
  const cluster = await startCluster();
  t.teardown(() => cluster.stop());
  const client = await cluster.connect();
  await untilAnswered(() => client.put(KEY, 100, { level: 'ALL' }));
  for (const { id, address } of cluster.nodes) {
    const raw = new RawClient(address);
    t.teardown(() => raw.close());
    const proof = new CallerProof(randomBytes(32));
    t.is((await attack(raw, forgery(cluster, id))).code, status.INVALID_ARGUMENT, 'no proof');
    // The second message has the length of a valid proof but ignores the node's challenge.
    const guessed = [proof.greeting(), new CallerProof(randomBytes(32)).greeting(), ...forgery(cluster, id)];
    const { code, details } = await attack(raw, guessed);
    t.is(code, status.PERMISSION_DENIED);
    t.regex(details, /^Link refused: the caller does not know the secret of this cluster/);
  }
  t.true(await isUntouched(client));
});

test('a client certificate cannot open a peer link', async (t) => {
  const authority = await Authority.make('ours');
  const files = await certificateFolder(authority, ['n1', 'n2', 'n3']);
  t.teardown(() => files.remove());
  const cluster = await startCluster({ tls: files.tls });
  t.teardown(() => cluster.stop());
  const client = await cluster.connect();
  await untilAnswered(() => client.put(KEY, 100, { level: 'ALL' }));
  const { ca, cert, key } = authority.issue('client');
  const shown = credentials.createSsl(Buffer.from(ca), Buffer.from(key), Buffer.from(cert));
  for (const { id, address } of cluster.nodes) {
    // grpc-js sends the host as the TLS server name, and Node refuses an IP address there.
    const raw = new RawClient(address.replace('127.0.0.1', 'localhost'), shown);
    t.teardown(() => raw.close());
    const { code, details } = await attack(raw, forgery(cluster, id));
    t.is(code, status.PERMISSION_DENIED);
    t.regex(details, /^Link refused: the caller's certificate is for clients/);
    t.is((await attack(raw, [Buffer.from('not a frame')])).code, status.PERMISSION_DENIED, 'no frame is decoded');
  }
  t.true(await isUntouched(client));
});
