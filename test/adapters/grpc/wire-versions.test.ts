/** Tests wire version negotiation between releases, as in a rolling upgrade. */
import { once } from 'node:events';
import test from 'ava';
import { Metadata, status } from '@grpc/grpc-js';
import { PIPE_PATH, WIRE_VERSION_HEADER } from '../../../src/adapters/grpc/frame-stream.js';
import { decodeNodeFrame, encodeClientHello, encodeNodeHello } from '../../../src/adapters/wire/pipe-frames.js';
import { readFrame } from '../../../src/adapters/wire/frame-reader.js';
import { withStartAdvice } from '../../../src/core/cluster-file/start-advice.js';
import { oldNodeProblem, WIRE_VERSION_MAX, WIRE_VERSION_MIN } from '../../../src/core/wire-version.js';
import { ending, PROCESS, RawClient, startWire } from '../transport-harness.js';
import { until } from '../../until.js';
import { AdminClient } from '../../../src/adapters/grpc/admin/admin-client.js';
import { MsgpackValueCodec } from '../../../src/adapters/wire/value-codec.js';
import { nodeHello } from '../wire/sample-handshakes.js';
import { FakeAdmin } from './admin/fake-admin.js';
import { node, type LinkNode } from './link-node.js';

const [OLD, NEW] = [WIRE_VERSION_MIN, WIRE_VERSION_MAX + 1];
/** Every version that a release before the previous one has had. */
const TOO_OLD = Array.from({ length: OLD - 8 }, (_, index) => 8 + index);
const REMEDY = /0\.6\.0 build with wire version 15 and unset FULCRUM_WIRE_VERSION, or stop all nodes/;

/** Starts two nodes with links in both directions. */
async function linked(...wireVersions: readonly [number, number]): Promise<readonly [LinkNode, LinkNode]> {
  const [a, b] = [node('a'), node('b')];
  for (const [index, one] of [a, b].entries())
    one.software = { release: `1.0.${index}`, wireVersion: wireVersions[index]! };
  await b.start({});
  await a.start({ b: b.server.address });
  b.dial({ a: a.server.address });
  await until(() => a.ups.length === 1 && b.ups.length === 1, 'both links are up');
  return [a, b];
}

test('two nodes negotiate their highest common wire version', async (t) => {
  for (const [one, other, common] of [
    [NEW, NEW, NEW],
    [OLD, NEW, OLD],
    [NEW, OLD, OLD],
    [OLD, OLD, OLD],
  ] as const) {
    const [a, b] = await linked(one, other);
    const releases = ['1.0.0', '1.0.1'];
    t.deepEqual(a.links.versions, {
      release: '1.0.0',
      wireVersion: one,
      commonWireVersion: common,
      peerReleases: { b: releases[1] },
    });
    t.is(b.links.versions.commonWireVersion, common);
    t.is(b.links.versions.peerReleases['a'], releases[0]);
    await Promise.all([a.stop(), b.stop()]);
  }
});

test('a peer counts as the minimum wire version until it responds, and keeps its version while down', async (t) => {
  const a = node('a');
  await a.start({ b: '127.0.0.1:1' });
  t.is(a.links.versions.commonWireVersion, OLD);
  await a.stop();
  const [c, d] = await linked(NEW, NEW);
  await d.stop();
  await until(() => c.downs.length === 1, 'the link is down');
  t.like(c.links.versions, { commonWireVersion: NEW, peerReleases: { b: '1.0.1' } });
  await c.stop();
});

test('a client gets the highest common wire version, unless it is too old', async (t) => {
  const { server } = await startWire();
  const raw = new RawClient(server.address);
  const open = (said?: string): ReturnType<RawClient['stream']> => {
    const metadata = new Metadata();
    if (said !== undefined) metadata.set(WIRE_VERSION_HEADER, said);
    const call = raw.stream(PIPE_PATH, metadata);
    call.write(encodeClientHello({ client: PROCESS, pipe: Number(said) || 0, bulk: false }));
    return call;
  };
  for (const [said, answered] of [
    [String(OLD), OLD],
    [String(NEW), WIRE_VERSION_MAX],
  ] as const) {
    const call = open(said);
    const [hello] = (await once(call, 'data')) as [Buffer];
    // Read only the version. `readFrame` then throws because of the unread bytes.
    let version = 0;
    t.throws(() => readFrame(hello, (reader) => (version = reader.uint(1) && reader.uint(99))));
    t.is(version, answered, `to a client that says ${said}`);
    call.cancel();
  }
  for (const said of [undefined, 'fifteen', ...TOO_OLD.map(String)]) {
    const { code, details } = await ending(open(said));
    t.is(code, status.UNAUTHENTICATED);
    t.regex(details, /SDK is too old.*Upgrade fulcrum-kv or fulcrum-client to the 0\.6\.0 build/);
  }
  raw.close();
  await server.stop();
});

test('a node has no link to one that is too old, in either direction, and both learn the remedy', async (t) => {
  for (const wireVersion of TOO_OLD.slice(1)) {
    const [a, b] = [node('a'), node('b')];
    b.software = { release: '0.5.0', wireVersion };
    await b.start({});
    await a.start({ b: b.server.address });
    b.dial({ a: a.server.address });
    await until(() => a.links.refusals.has('b') && b.links.refusals.has('a'), 'both links are refused');
    t.regex(b.links.refusals.get('a')!, /node b is below wire version 15/);
    for (const refusal of [a.links.refusals.get('b')!, b.links.refusals.get('a')!]) t.regex(refusal, REMEDY);
    t.deepEqual([a.ups.length, b.ups.length], [0, 0]);
    await Promise.all([a.stop(), b.stop()]);
  }
});

test('the SDK refuses the handshake of a node that is too old', (t) => {
  for (const wireVersion of TOO_OLD)
    t.throws(() => decodeNodeFrame(encodeNodeHello(nodeHello, wireVersion)), { message: REMEDY });
});

test('the admin client refuses a node that is too old', async (t) => {
  const versions = { release: '0.5.0', wireVersion: OLD - 1, commonWireVersion: OLD - 1, peerReleases: {} };
  const { server } = await startWire({ admin: new FakeAdmin(), versions: () => versions });
  const client = new AdminClient(server.address, new MsgpackValueCodec());
  await t.throwsAsync(client.status(60_000), { message: REMEDY });
  client.close();
  await server.stop();
});

test('an error about a node that is too old does not advise starting it', (t) => {
  const failed = [{ address: '127.0.0.1:1', reason: `closed: ${oldNodeProblem('n1', OLD - 1)}` }];
  t.is(withStartAdvice('No node answers', failed), 'No node answers');
});
