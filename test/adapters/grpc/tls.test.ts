import test from 'ava';
import { validateTls } from '../../../src/adapters/cluster-file/tls-files.js';
import { GrpcPipeTransport } from '../../../src/adapters/grpc/grpc-pipe.js';
import { watchNode } from '../../../src/adapters/grpc/admin/node-watch.js';
import { createDialer } from '../../../src/adapters/grpc/tls.js';
import type { Tls } from '../../../src/ports/tls.js';
import { Authority } from '../../integration/edge/certificates.js';
import { until } from '../../until.js';
import { FakeLive } from './admin/fake-live.js';
import { node, NOWHERE, type LinkNode } from './link-node.js';
import { startWire } from '../transport-harness.js';

let ours: Authority;
let theirs: Authority;
test.before(async () => {
  [ours, theirs] = await Promise.all([Authority.make('ours'), Authority.make('theirs')]);
});

const LOOPBACK = ['127.0.0.1'];
const shownBy = (authority: Authority, hosts: readonly string[]): Tls => validateTls(authority.issue('a node', hosts));

/** Leaves out handshakes that timed out, which a busy machine can cause before the attempt that the test checks. */
const linesOf = ({ logged }: LinkNode, start: string): string[] =>
  logged.lines.filter((line) => line.startsWith(start) && !line.includes('did not answer within'));
const warnings = (one: LinkNode): string[] => linesOf(one, 'No link to b:');
const failures = (one: LinkNode): string[] => linesOf(one, 'The peer link is down');

/** Starts two test nodes, of which `a` connects to `b`. */
async function withLink(a: Tls | undefined, b: Tls | undefined, use: (a: LinkNode, b: LinkNode) => Promise<void>) {
  const [from, to] = [node('a'), node('b')];
  from.tls = a;
  to.tls = b;
  await to.start({ a: NOWHERE });
  await from.start({ b: to.server.address });
  try {
    await use(from, to);
  } finally {
    await from.stop();
    await to.stop();
  }
}

test.serial('nodes with certificates from the same CA connect', async (t) => {
  await withLink(shownBy(ours, LOOPBACK), shownBy(ours, LOOPBACK), async (a, b) => {
    await until(() => a.ups.length === 1, 'the link is up');
    t.deepEqual(a.ups, [b.process]);
    t.deepEqual(warnings(a), []);
  });
});

test.serial('tls.name replaces the host name in certificate verification', async (t) => {
  const named = { ...shownBy(ours, ['kv.example']), name: 'kv.example' };
  await withLink(named, named, async (a) => {
    await until(() => a.ups.length === 1, 'the link is up');
    t.is(a.ups.length, 1);
  });
});

for (const [what, sides, expected] of [
  [
    'whose certificate names another address',
    () => [shownBy(ours, LOOPBACK), shownBy(ours, ['127.0.0.2'])],
    /does not name the host.*127\.0\.0\.2/,
  ],
  [
    'whose certificate names another host',
    () => [shownBy(ours, LOOPBACK), shownBy(ours, ['kv.example'])],
    /does not name the host.*IP: 127\.0\.0\.1 is not in/,
  ],
  [
    'whose certificate is from another CA',
    () => [shownBy(ours, LOOPBACK), shownBy(theirs, LOOPBACK)],
    /not signed by the trusted CA/,
  ],
  [
    'that presents a client certificate',
    () => [shownBy(ours, LOOPBACK), validateTls(ours.issue('a client', LOOPBACK, true))],
    /is not for servers/,
  ],
  ['without TLS', () => [shownBy(ours, LOOPBACK), undefined], /the server did not answer with TLS/],
] as const) {
  test.serial(`a peer ${what} is rejected with one logged warning`, async (t) => {
    const [dialling, dialled] = sides();
    await withLink(dialling, dialled, async (a, b) => {
      await until(() => failures(a).length >= 3, 'it was dialled three times');
      t.deepEqual([a.ups, b.requests], [[], []]);
      t.is(warnings(a).length, 1);
      t.regex(warnings(a)[0]!, expected);
    });
  });
}

test.serial('a node rejects a peer with no certificate or one from another CA', async (t) => {
  for (const shown of [undefined, { ...shownBy(theirs, LOOPBACK), ca: Buffer.from(ours.pem) }]) {
    await withLink(shown, shownBy(ours, LOOPBACK), async (a, b) => {
      await until(() => failures(a).length >= 2, 'it was dialled twice');
      t.deepEqual([a.ups, b.ups], [[], []]);
      t.regex(failures(a)[0]!, /client certificate is missing or untrusted/);
    });
  }
});

test.serial('SDK streams and admin watches present the client certificate', async (t) => {
  const live = new FakeLive();
  const { server } = await startWire({ tls: shownBy(ours, LOOPBACK), live });
  t.teardown(() => server.stop());
  const client = validateTls(ours.issue('client'));
  let greeted = false;
  const identity = { node: 'client', incarnation: 'ffffffffffffffff' };
  const none = (): void => undefined;
  const heard = { changed: none, replied: none, echoed: none, closed: none };
  const pipe = new GrpcPipeTransport({ tls: client }).open(server.address, identity, {
    ...heard,
    opened: () => (greeted = true),
  });
  const watcher = { onSample: none, onEnd: none };
  const end = watchNode(server.address, watcher, createDialer({ tls: client }));
  await until(() => greeted && live.count === 1, 'both were answered');
  end();
  pipe.close();
  t.pass();
});
