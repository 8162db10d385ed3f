/** Tests wire version negotiation between releases, as in a rolling upgrade. */
import { once } from 'node:events';
import test from 'ava';
import { Metadata, status } from '@grpc/grpc-js';
import { PIPE_PATH, WIRE_VERSION_HEADER } from '../../../src/adapters/grpc/frame-stream.js';
import { encodeClientHello } from '../../../src/adapters/wire/pipe-frames.js';
import { readFrame } from '../../../src/adapters/wire/frame-reader.js';
import { WIRE_VERSION_MAX, WIRE_VERSION_MIN } from '../../../src/core/wire-version.js';
import { ending, PROCESS, RawClient, startWire } from '../transport-harness.js';
import { until } from '../../until.js';
import { node, type LinkNode } from './link-node.js';

const [OLD, NEW] = [WIRE_VERSION_MIN, WIRE_VERSION_MAX];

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
    const releases = common === NEW ? ['1.0.0', '1.0.1'] : ['', ''];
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

test('a client gets the highest common wire version, or the minimum if it announces none', async (t) => {
  const { server } = await startWire();
  const raw = new RawClient(server.address);
  const open = (said?: string): ReturnType<RawClient['stream']> => {
    const metadata = new Metadata();
    if (said !== undefined) metadata.set(WIRE_VERSION_HEADER, said);
    const call = raw.stream(PIPE_PATH, metadata);
    call.write(encodeClientHello({ client: PROCESS, pipe: Number(said ?? 0), bulk: false }));
    return call;
  };
  for (const [said, answered] of [
    [undefined, OLD],
    [String(OLD), OLD],
    [String(NEW), NEW],
    [String(NEW + 1), NEW],
  ] as const) {
    const call = open(said);
    const [hello] = (await once(call, 'data')) as [Buffer];
    // Read only the version. `readFrame` then throws because of the unread bytes.
    let version = 0;
    t.throws(() => readFrame(hello, (reader) => (version = reader.uint(1) && reader.uint(99))));
    t.is(version, answered, `to a client that says ${said}`);
    call.cancel();
  }
  t.like(await ending(open(String(OLD - 1))), {
    code: status.INVALID_ARGUMENT,
    details:
      'Malformed frame: the caller supports wire versions up to 7, but this node requires at least 8. Upgrade the caller. The stream is closed.',
  });
  raw.close();
  await server.stop();
});

test('a node with transactions has no link to an older node, in either direction', async (t) => {
  const [a, b] = await linked(NEW, 10);
  for (const one of [a, b]) t.teardown(() => one.stop());
  a.hasTransactions = true;
  a.links.reset('b');
  b.links.reset('a');
  await until(() => a.links.refusals.has('b') && b.links.refusals.has('a'), 'both links are refused');
  t.regex(a.links.refusals.get('b')!, /transactions.*upgrade that node/);
  t.regex(b.links.refusals.get('a')!, /transactions.*upgrade that node/);
  t.deepEqual([a.ups.length, b.ups.length], [1, 1]);
});
