import test from 'ava';
import { NO_BALLOT } from '../../../src/core/register/ballot.js';
import { LINK_QUEUE_BYTES_MAX } from '../../../src/core/defaults.js';
import type { PeerMessage } from '../../../src/core/register/peer-message.js';
import { PeerWalPositions } from '../../../src/node/peers/peer-wal-positions.js';
import { PeerLinks } from '../../../src/node/peers/peer-links.js';
import type { PeerService } from '../../../src/node/peers/peer-service.js';
import { requestFromReplica } from '../../../src/node/requests/peer-request.js';
import type { Epochs } from '../../../src/ports/peers.js';
import { addressesOf } from '../test-cluster.js';
import { FakeNetwork, type FakeTransport } from '../fake-network.js';
import { RecordingSink } from '../recording-sink.js';
import { Timeline, type VirtualClock } from '../timeline.js';

const read: PeerMessage = { kind: 'read', key: 'k', known: NO_BALLOT };
const N2 = { node: 'n2', incarnation: 'n2'.repeat(8) };

interface Peer {
  readonly links: PeerLinks;
  readonly service: PeerService;
  readonly transport: FakeTransport;
  readonly clock: VirtualClock;
  readonly warnings: string[];
  readonly handled: PeerMessage[];
}

/** Stub nodes that by default answer every message with `same` (the replica has the same record). */
class Bench {
  readonly timeline = new Timeline();
  readonly network = new FakeNetwork(this.timeline);
  readonly sink = new RecordingSink();
  answering = true;
  /** The user list epochs that each node has received. */
  readonly usersHeard: string[] = [];
  readonly #peers = new Map<string, Peer>();

  constructor(epochs: Partial<Record<string, Epochs>> = {}, nodes = 3) {
    const ids = Array.from({ length: nodes }, (_, index) => `n${index + 1}`);
    for (const id of ids) this.#peers.set(id, this.#peer(id, ids, epochs[id] ?? { policy: 1, config: 1 }));
    for (const { links, service } of this.#peers.values()) links.start(service);
    this.timeline.settle();
  }

  of(id: string): Peer {
    return this.#peers.get(id)!;
  }

  get links(): PeerLinks {
    return this.of('n1').links;
  }

  /** Silently drops the frames from one node to another. The reverse direction keeps working. */
  cut(from: string, to: string): void {
    this.network.passes = (sent) => sent.from !== from || sent.to !== to;
  }

  #peer(id: string, ids: readonly string[], epochs: Epochs): Peer {
    const clock = this.timeline.clock();
    const transport = this.network.transport({ node: id, incarnation: id.repeat(8) });
    const warnings: string[] = [];
    const handled: PeerMessage[] = [];
    const ignore = (): void => undefined;
    const links = new PeerLinks({
      self: id,
      addresses: addressesOf(ids),
      clockVoters: () => ids,
      ring: { survivingNodes: ids, replicas: ids.length, zones: undefined },
      work: () => ({ syncMs: 0, calls: 0 }),
      transport,
      heard: new PeerWalPositions(id, {}, ignore),
      clock,
      log: { debug: ignore, info: ignore, error: ignore, warn: (_, message) => warnings.push(message) },
    });
    const service: PeerService = {
      epochs: () => epochs,
      position: () => 0,
      scans: { answer: () => undefined },
      members: {
        log: { log: id.repeat(8), position: 0 },
        votes: true,
        linkUp: (peer) => links.votes(peer, true),
        linkDown: ignore,
      },
      replica: {
        served: 0,
        handle: (message, sink, token) => {
          handled.push(message);
          if (this.answering) sink.onReply(token, id, { kind: 'same' });
        },
        ownerPath: { applyOwnerWrites: (_frame, _from, done) => done([]) },
        acceptClaim: (_message, _from, done) => done(true, true),
        compare: (_message, done) => done(true, true),
        write: (_message, _from, done) => done(true, true),
        whenWritten: (run) => run(),
      },
      background: {
        linkUp: ignore,
        contactBegan: ignore,
        otherEpoch: ignore,
        answer: (_from, request, done) => {
          done({ kind: 'declined', reason: request.kind });
        },
      },
      users: { isKnown: true, epoch: id === 'n2' ? 7 : 0, heard: (epoch) => this.usersHeard.push(`${id} ${epoch}`) },
      execute: (request, done) => {
        done({ kind: 'keys', keys: [request.kind], deleted: [], through: null });
      },
    };
    return { links, service, transport, clock, warnings, handled };
  }
}

test('messages from one event loop iteration share one request frame and one reply frame per peer', (t) => {
  const bench = new Bench();
  bench.network.log.length = 0;
  bench.links.request(['n2', 'n3'], read, bench.sink, 1);
  bench.links.request(['n2', 'n3'], read, bench.sink, 2);
  t.deepEqual(bench.network.traffic, []);
  bench.timeline.settle();
  t.deepEqual(bench.network.traffic.map(({ from, to, frame }) => `${from} ${to} ${frame.kind}`).sort(), [
    'n1 n2 read',
    'n1 n3 read',
    'n2 n1 uniform',
    'n3 n1 uniform',
  ]);
  t.deepEqual(bench.sink.lines.sort(), ['1 n2 same', '1 n3 same', '2 n2 same', '2 n3 same']);
});

test('a peer with a link is reachable, and stays so while heartbeats are answered', (t) => {
  const bench = new Bench();
  t.true(bench.links.reachable('n2'));
  bench.timeline.advance(10_000);
  t.true(bench.links.reachable('n2'));
  t.false(bench.links.reachable('unknown'));
});

/** Counts the heartbeats that n1 sends to n2 in three seconds. */
function beats(bench: Bench, link: 'busy' | 'idle'): number {
  bench.timeline.advance(1_000);
  bench.network.log.length = 0;
  for (let passed = 0; passed < 3_000; passed += 100) {
    if (link === 'busy') bench.links.request(['n2'], read, bench.sink, 1);
    bench.timeline.advance(100);
  }
  const sent = bench.network.log.filter(({ from, to, frame }) => `${from} ${to}` === 'n1 n2' && !('clock' in frame));
  return sent.filter(({ frame }) => frame.kind === 'heartbeat').length;
}

test('heartbeats slow down while all links are idle and healthy', (t) => {
  const bench = new Bench();
  t.true(beats(bench, 'idle') <= 11);
  t.true(beats(bench, 'busy') >= 28);
  bench.cut('n3', 'n1');
  t.true(beats(bench, 'idle') >= 28);
});

test('nine nodes use slow heartbeats even on busy links, and suspect a silent peer within a second', (t) => {
  const bench = new Bench({}, 9);
  t.true(beats(bench, 'busy') <= 11);
  t.true(bench.links.stats().every(({ reachable }) => reachable));
  bench.cut('n3', 'n1');
  bench.timeline.advance(1_000);
  t.false(bench.links.reachable('n3'));
  t.true(beats(bench, 'busy') >= 28);
});

test('a peer is suspected after one second of silence and recovers shortly after it responds', (t) => {
  const bench = new Bench();
  bench.timeline.advance(150);
  bench.cut('n2', 'n1');
  bench.timeline.advance(900);
  t.true(bench.links.reachable('n2'));
  bench.timeline.advance(200);
  t.false(bench.links.reachable('n2'));
  t.true(bench.links.reachable('n3'));
  bench.network.passes = () => true;
  bench.timeline.advance(500);
  t.true(bench.links.reachable('n2'));
});

test('a one-way partition makes both nodes consider each other unreachable', (t) => {
  const bench = new Bench();
  bench.cut('n2', 'n1');
  bench.timeline.advance(1_500);
  t.false(bench.links.reachable('n2'));
  t.false(bench.of('n2').links.reachable('n1'));
  t.true(bench.of('n2').links.reachable('n3'));
});

test('a link that is open but silent is dialled again every five seconds, and the peer stays suspected', (t) => {
  const bench = new Bench();
  bench.cut('n2', 'n1');
  let seen = false;
  for (let tenths = 0; tenths < 120; tenths += 1) {
    bench.timeline.advance(100);
    if (tenths > 12) seen ||= bench.links.reachable('n2');
  }
  t.false(seen);
  t.deepEqual(bench.of('n1').transport.resets, ['n2', 'n2']);
});

test('a broken link immediately fails its in-flight messages as unreachable', (t) => {
  const bench = new Bench();
  bench.answering = false;
  bench.links.request(['n2', 'n3'], read, bench.sink, 1);
  bench.timeline.settle();
  bench.network.disconnect('n1', 'n2');
  t.deepEqual(bench.sink.lines, ['1 n2 unreachable']);
  t.false(bench.links.reachable('n2'));
  t.false(bench.links.canSend('n2'));
});

test('queued messages fail as unreachable if the link breaks before they are sent', (t) => {
  const bench = new Bench();
  bench.links.request(['n2'], read, bench.sink, 1);
  bench.network.disconnect('n1', 'n2');
  bench.timeline.settle();
  t.deepEqual(bench.sink.lines, ['1 n2 unreachable']);
});

test('a reply that was in flight when the link broke is discarded', (t) => {
  const bench = new Bench();
  bench.links.request(['n2'], read, bench.sink, 1);
  bench.timeline.turn();
  bench.timeline.turn();
  bench.network.disconnect('n1', 'n2');
  bench.network.connect('n1', 'n2');
  bench.timeline.settle();
  t.deepEqual(bench.sink.lines, ['1 n2 unreachable']);
});

test('a peer whose queue is full is not sent anything more', (t) => {
  const bench = new Bench();
  t.true(bench.links.canSend('n2'));
  bench.of('n1').transport.queued = LINK_QUEUE_BYTES_MAX;
  t.false(bench.links.canSend('n2'));
});

for (const [what, epochs] of [
  ['policy', { policy: 2, config: 1 }],
  ['configuration', { policy: 1, config: 2 }],
] as const) {
  test(`a message from a different ${what} epoch is rejected without being applied`, (t) => {
    const bench = new Bench({ n2: epochs });
    bench.links.request(['n2', 'n3'], read, bench.sink, 1);
    bench.timeline.settle();
    const [refusal] = bench.sink.heard.filter(({ from }) => from === 'n2');
    t.deepEqual(refusal?.reply, { kind: 'refused', code: 'STALE_EPOCH' });
    t.deepEqual(bench.of('n2').handled, []);
    t.deepEqual(bench.of('n3').handled, [read]);
  });
}

test('a forwarded request receives its reply', (t) => {
  const bench = new Bench();
  bench.links.forward(
    'n3',
    { kind: 'list', from: '', to: '', reverse: false, limit: 1, timeoutMs: 100 },
    bench.sink,
    5,
  );
  bench.timeline.settle();
  t.deepEqual(bench.sink.heard, [
    {
      token: 5,
      from: 'n3',
      reply: { kind: 'forwarded', reply: { kind: 'keys', keys: ['list'], deleted: [], through: null } },
    },
  ]);
});

test('answers to frames that were never sent are ignored', (t) => {
  const bench = new Bench();
  bench.links.answered({ node: 'n2', incarnation: 'n2'.repeat(8) }, 0, {
    kind: 'uniform',
    to: 999,
    bulk: false,
    indexes: null,
    reply: 'accepted',
  });
  bench.links.answered({ node: 'unknown', incarnation: '' }, 0, { kind: 'heartbeat', sentMs: 0, clock: 0, users: 9 });
  t.false(bench.usersHeard.includes('n1 9'));
  t.deepEqual(bench.sink.lines, []);
});

test('heartbeats carry the epoch of the user list', (t) => {
  const bench = new Bench();
  bench.timeline.advance(300);
  t.true(bench.usersHeard.includes('n1 7') && bench.usersHeard.includes('n2 0'));
  t.false(bench.usersHeard.includes('n2 7'));
});

test('round trip and clock offset are measured by heartbeats', (t) => {
  const bench = new Bench();
  bench.of('n2').clock.skewMs = 40;
  bench.timeline.advance(300);
  t.like(
    bench.links.stats().find(({ id }) => id === 'n2'),
    { roundTripMs: 0, clockOffsetMs: 40, reachable: true },
  );
  t.deepEqual(bench.of('n1').warnings, []);
});

test('a clock offset above 100 ms logs one warning', (t) => {
  const bench = new Bench();
  bench.of('n2').clock.skewMs = -150;
  bench.timeline.advance(2_000);
  t.is(bench.of('n1').warnings.length, 1);
  t.regex(bench.of('n1').warnings[0]!, /clocks differ/);
});

test('stopping the links leaves no timers running', async (t) => {
  const bench = new Bench();
  await Promise.all(['n1', 'n2', 'n3'].map((id) => bench.of(id).links.stop()));
  t.is(bench.timeline.timers, 0);
  t.true(bench.of('n1').transport.stopped);
});

/** Sends a repair request to n2, and lets a minute pass in which bytes move but no frame is completed. */
function slowRepair(): { bench: Bench; replies: unknown[] } {
  const bench = new Bench();
  const replies: unknown[] = [];
  bench.cut('n2', 'n1');
  requestFromReplica(bench.of('n1'), 'n2', read, (reply) => replies.push(reply?.kind));
  for (let i = 0; i < 300; i += 1) {
    bench.timeline.advance(200);
    bench.links.progressed(N2);
  }
  return { bench, replies };
}

test('a slow repair request does not time out or lose its link while the transfer makes progress', (t) => {
  const { bench, replies } = slowRepair();
  t.true(bench.links.reachable('n2'));
  t.deepEqual(bench.of('n1').warnings, []);
  bench.links.answered(N2, 0, { kind: 'uniform', to: 1, bulk: false, indexes: null, reply: 'same' });
  t.deepEqual(replies, ['same']);
});

test('when a transfer stalls, the peer is suspected and the request fails after the usual timeouts', (t) => {
  const { bench, replies } = slowRepair();
  bench.timeline.advance(1_000);
  t.false(bench.links.reachable('n2'));
  t.is(replies.length, 0);
  bench.timeline.advance(4_000);
  t.is(replies.length, 1);
});
