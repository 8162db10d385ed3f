import { once } from 'node:events';
import type { ProcessId } from '../../../src/core/register/ballot.js';
import type { Layout } from '../../../src/core/members/rebalance-plan.js';
import type { WalPosition } from '../../../src/core/members/wal-position.js';
import { WIRE_VERSION_MAX, type SoftwareVersion } from '../../../src/core/wire-version.js';
import type { Membership } from '../../../src/core/placement/ring.js';
import { LINK_PATH } from '../../../src/adapters/grpc/frame-stream.js';
import { GrpcLinks } from '../../../src/adapters/grpc/grpc-links.js';
import type { GrpcServer } from '../../../src/adapters/grpc/grpc-server.js';
import { CallerProof } from '../../../src/adapters/grpc/peer-auth.js';
import { systemClock } from '../../../src/adapters/system/system-clock.js';
import { systemRandom } from '../../../src/adapters/system/system-random.js';
import type { PeerAddresses } from '../../../src/ports/peer-addresses.js';
import type { Tls } from '../../../src/ports/tls.js';
import type {
  Heartbeat,
  LinkEnd,
  LinkReceiver,
  NonMember,
  ReplyFrame,
  RequestFrame,
} from '../../../src/ports/peers.js';
import { FakeLog, startWire, type RawClient } from '../transport-harness.js';

export const EPOCHS = { policy: 1, config: 1 };
export const MEMBERS: Membership = { nodes: ['a', 'b'], replicas: 2 };

/** The cluster secret that these tests share. */
export const SECRET: Uint8Array = Buffer.alloc(32, 'known to all');

/** Performs the caller's side of the peer authentication handshake. `heard` resolves with the next received message. */
export async function introduce(
  send: (message: Buffer) => void,
  heard: () => Promise<Buffer>,
  secret = SECRET,
): Promise<void> {
  const proof = new CallerProof(secret);
  const answer = heard();
  send(proof.greeting());
  send(proof.answer(await answer));
}

/** Opens an authenticated node-to-node stream that has not sent its handshake frame yet. */
export async function provenStream(client: RawClient, secret = SECRET): Promise<ReturnType<RawClient['stream']>> {
  const call = client.stream(LINK_PATH);
  const heard = async (): Promise<Buffer> => ((await once(call, 'data')) as [Buffer])[0];
  await introduce((message) => call.write(message), heard, secret);
  return call;
}

/** The write-ahead log position that test nodes report in their handshake. */
export const LOG: WalPosition = { log: 'f'.repeat(16), position: 3 };

/** A test node that connects to its peers over gRPC and records every connection event. */
export class LinkNode implements LinkReceiver {
  readonly logged = new FakeLog();
  readonly log = LOG;
  readonly ups: ProcessId[] = [];
  readonly downs: string[] = [];
  readonly nonMembers: NonMember[] = [];
  readonly answers: ReplyFrame[] = [];
  readonly requests: (RequestFrame | Heartbeat)[] = [];
  /** Produces the reply to each request. */
  answer: ((frame: RequestFrame | Heartbeat) => ReplyFrame) | undefined;
  /** The durable WAL positions that peers have reported. */
  readonly positions: number[] = [];
  /** Whether the node claims that its earlier requests are still unanswered. */
  isAwaitingReplies = false;
  members = MEMBERS;
  createdAtMs: number | undefined;
  software: SoftwareVersion = { release: '1.2.3', wireVersion: WIRE_VERSION_MAX };
  secret = SECRET;
  clock = systemClock;
  /** The node's certificate. Undefined for plaintext. */
  tls: Tls | undefined;
  addresses: PeerAddresses = {
    own: { address: '', clients: '', http: '' },
    candidates: (_peer, { address }) => [address],
    announced: () => undefined,
    reached: () => undefined,
  };
  links!: GrpcLinks;
  server!: GrpcServer;

  constructor(readonly process: ProcessId) {}

  /** @param peers - the other nodes with their addresses */
  async start(peers: Record<string, string>, cluster?: string, address?: string): Promise<void> {
    await this.listen(cluster, address);
    this.links.start(this);
    this.dial(peers);
  }

  /** Starts the gRPC server without opening or accepting peer connections. */
  async listen(cluster = 'linked', address = '127.0.0.1:0'): Promise<void> {
    this.links = new GrpcLinks({
      cluster,
      process: this.process,
      software: this.software,
      epochs: () => EPOCHS,
      members: () => this.members,
      createdAtMs: () => this.createdAtMs,
      onNonMember: (caller) => this.nonMembers.push(caller),
      addresses: this.addresses,
      tls: this.tls,
      secret: this.secret,
      clock: this.clock,
      random: systemRandom,
      log: this.logged,
    });
    const { server } = await startWire({
      address,
      tls: this.tls,
      link: (call) => this.links.accept(call),
      log: this.logged,
    });
    this.server = server;
  }

  dial(peers: Record<string, string>): void {
    this.links.setPeers(reachedAt(peers));
  }

  async stop(): Promise<void> {
    await this.links.stop();
    await this.server.stop();
  }

  position(): number {
    return 17;
  }

  met(): boolean {
    return true;
  }

  up({ process }: LinkEnd): void {
    this.ups.push(process);
  }

  down(_peer: string, reason: string): void {
    this.downs.push(reason);
  }

  outstanding(): () => boolean {
    return () => this.isAwaitingReplies;
  }

  answered(_from: ProcessId, position: number, frame: ReplyFrame): void {
    this.positions.push(position);
    this.answers.push(frame);
  }

  asked(
    _from: ProcessId,
    position: number,
    frame: RequestFrame | Heartbeat,
    respond: (frame: ReplyFrame) => void,
  ): void {
    this.positions.push(position);
    this.requests.push(frame);
    if (this.answer !== undefined) respond(this.answer(frame));
  }
}

export const NOWHERE = '127.0.0.1:1';

export function node(name: string, incarnation = `${name.charCodeAt(0).toString(16)}aaaaaaaaaaaaaa`): LinkNode {
  return new LinkNode({ node: name, incarnation });
}

/** Starts two test nodes: `a` connects to `b`, and `b` accepts `a` as a peer but cannot connect back. */
export async function withPair(use: (a: LinkNode, b: LinkNode) => Promise<void>): Promise<void> {
  const a = node('a');
  const b = node('b');
  await b.start({ a: NOWHERE });
  await a.start({ b: b.server.address });
  try {
    await use(a, b);
  } finally {
    await a.stop();
    await b.stop();
  }
}

/** Builds member addresses that use one address for peers, clients and HTTP. */
export function reachedAt(addresses: Record<string, string>): Layout['addresses'] {
  return Object.fromEntries(
    Object.entries(addresses).map(([id, address]) => [id, { address, clients: address, http: address }]),
  );
}
