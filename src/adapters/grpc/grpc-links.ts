/** Manages this node's gRPC connections (links) to and from the other nodes of the cluster. */
import { hostOf } from '../../core/cluster-file/address.js';
import type { ProcessId } from '../../core/register/ballot.js';
import { FRAME_BYTES_LIMIT } from '../../core/defaults.js';
import type { MemberAddress } from '../../core/members/rebalance-plan.js';
import type { Membership } from '../../core/placement/ring.js';
import { WIRE_VERSION_MIN, type SoftwareVersion, type ClusterVersions } from '../../core/wire-version.js';
import type { Clock } from '../../ports/clock.js';
import type { Log } from '../../ports/log.js';
import type { Epochs, Heartbeat, LinkReceiver, NonMember, PeerTransport, RequestFrame } from '../../ports/peers.js';
import type { PeerAddresses } from '../../ports/peer-addresses.js';
import type { Random } from '../../ports/random.js';
import type { Tls } from '../../ports/tls.js';
import { announcedAddresses, linkHeaders } from './link-headers.js';
import { dialProblem } from './admin/peer-probe.js';
import { RateLimitedLog } from './rate-limited-log.js';
import type { DuplexFrameStream } from './frame-stream.js';
import { InboundLinks } from './inbound-links.js';
import { encodeRequestFrame } from '../wire/link-frames.js';
import type { LinkIdentity } from './link-connection.js';
import { OutboundLink } from './outbound-link.js';
import { certificateProblem } from './peer-auth.js';
import { createPeerDialer, type Dialer } from './tls.js';

interface GrpcLinksOptions {
  readonly cluster: string;
  readonly process: ProcessId;
  readonly software: SoftwareVersion;
  readonly epochs: () => Epochs;
  /** Returns this node's current view of the membership. */
  readonly members: () => Membership;
  /** Returns when this node's store was created, or undefined if the node has never voted with it. */
  readonly createdAtMs: () => number | undefined;
  /** Called for each link that is refused because its caller is no member. */
  readonly onNonMember: (caller: NonMember) => void;
  readonly addresses: PeerAddresses;
  /** This node's certificate. Undefined for plaintext connections. */
  readonly tls?: Tls | undefined;
  /** The cluster secret, which authenticates peers on plaintext connections. */
  readonly secret: Uint8Array;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
}

export class GrpcLinks implements PeerTransport {
  readonly #options: GrpcLinksOptions;
  readonly #storedAddresses = new Map<string, MemberAddress>();
  readonly #dialer: Dialer;
  readonly #inbound: InboundLinks;
  #outbound = new Map<string, OutboundLink>();
  #receiver: LinkReceiver | undefined;

  constructor(options: GrpcLinksOptions) {
    this.#options = options;
    this.#dialer = createPeerDialer(options.tls);
    this.#inbound = new InboundLinks({
      ...options,
      isPeer: (node) => this.#storedAddresses.has(node),
      secret: options.tls === undefined ? options.secret : undefined,
      certificateProblem: (node, call) => this.#certificateProblem(node, call),
      onAccepted: (peer, call) => this.#onAccepted(peer, call),
      log: new RateLimitedLog(options.log, options.clock),
    });
  }

  /** Called by the gRPC server with each stream that a peer opens. */
  accept(call: DuplexFrameStream): void {
    this.#inbound.accept(call);
  }

  start(receiver: LinkReceiver): void {
    this.#receiver = receiver;
    this.#inbound.start(receiver);
  }

  send(to: readonly string[], frame: RequestFrame | Heartbeat): void {
    const links = to.map((peer) => this.#outbound.get(peer)).filter((link) => link?.isUp === true);
    if (links.length === 0) return;
    const bytes = encodeRequestFrame(frame, this.#receiver!.position());
    if (bytes.length > FRAME_BYTES_LIMIT) {
      // Discard an oversized frame. The peer would respond by closing the connection, losing all other frames in
      // flight.
      this.#options.log.error({ kind: frame.kind, bytes: bytes.length }, 'Dropped a frame that exceeds the size limit');
      return;
    }
    const isBulk = frame.kind !== 'heartbeat' && frame.bulk;
    for (const link of links) link?.send(bytes, isBulk);
  }

  queuedBytes(peer: string): number {
    return this.#outbound.get(peer)?.queuedBytes ?? 0;
  }

  reset(peer: string): void {
    this.#outbound.get(peer)?.reset();
  }

  setPeers(members: Readonly<{ [node: string]: MemberAddress }>): void {
    const { process } = this.#options;
    for (const [peer, link] of this.#outbound) {
      if (members[peer] !== undefined) continue;
      link.stop();
      this.#outbound.delete(peer);
      this.#storedAddresses.delete(peer);
    }
    for (const [peer, stored] of Object.entries(members)) {
      if (peer === process.node) continue;
      this.#storedAddresses.set(peer, stored);
      const known = this.#outbound.get(peer);
      if (known !== undefined) known.checkAddress();
      else if (this.#receiver !== undefined) this.#open(peer, this.#receiver);
    }
  }

  /** Returns why this node could not link to a node that joins at this address. A registered address is not checked. */
  async linkProblem(node: string, at: MemberAddress): Promise<string | undefined> {
    const { cluster, process, addresses, tls } = this.#options;
    if (this.#storedAddresses.get(node)?.address === at.address) return undefined;
    const problem = await dialProblem({ cluster, node }, addresses.candidates(node, at), tls);
    return problem && `${process.node} cannot reach ${node} at ${problem}`;
  }

  /** Maps each peer that rejects this node's connection to the reason it gave. */
  get refusals(): ReadonlyMap<string, string> {
    const refused = [...this.#outbound].map(([peer, link]) => [peer, link.refusal] as const);
    return new Map(refused.filter((one): one is [string, string] => one[1] !== undefined));
  }

  /** A peer that has not responded counts as the minimum wire version. */
  get versions(): ClusterVersions {
    const { software } = this.#options;
    const peers = [...this.#outbound].map(([peer, link]) => [peer, link.software] as const);
    const wireVersions = peers.map(([, peer]) => peer?.wireVersion ?? WIRE_VERSION_MIN);
    return {
      ...software,
      commonWireVersion:
        this.#receiver === undefined ? WIRE_VERSION_MIN : Math.min(software.wireVersion, ...wireVersions),
      peerReleases: Object.fromEntries(peers.map(([id, peer]) => [id, peer?.release ?? ''])),
    };
  }

  stop(): Promise<void> {
    for (const link of this.#outbound.values()) link.stop();
    this.#outbound = new Map();
    this.#inbound.stop();
    return Promise.resolve();
  }

  /**
   * Checks that the caller's certificate matches a host of the node it claims to be, to prevent impersonation. A newly
   * announced host counts only if the certificate's common name is that node's id.
   */
  #certificateProblem(node: string | undefined, call: DuplexFrameStream): string | undefined {
    const { tls } = this.#options;
    if (tls === undefined) return undefined;
    const certificate = call.getAuthContext().sslPeerCertificate;
    if (node === undefined || !this.#storedAddresses.has(node)) return certificateProblem(undefined, certificate);
    const { CN } = certificate?.subject ?? {};
    const announced = CN === node ? announcedAddresses(call) : undefined;
    const problems = this.#candidates(node)
      .concat(announced?.address ?? [])
      .map((address) => certificateProblem(tls.name ?? hostOf(address), certificate));
    return problems.includes(undefined) ? undefined : problems.at(-1);
  }

  #onAccepted({ node, incarnation }: ProcessId, call: DuplexFrameStream): void {
    const announced = announcedAddresses(call);
    if (announced !== undefined) this.#options.addresses.announced(node, announced);
    this.#reportReached(node);
    this.#outbound.get(node)?.peerIsRunning(incarnation);
  }

  #candidates(peer: string): readonly string[] {
    return this.#options.addresses.candidates(peer, this.#storedAddresses.get(peer)!);
  }

  #reportReached(peer: string): void {
    const address = this.#outbound.get(peer)?.reachedAt;
    if (address !== undefined) this.#options.addresses.reached(peer, this.#storedAddresses.get(peer)!, address);
  }

  #open(peer: string, receiver: LinkReceiver): void {
    const { cluster, process, epochs, members, tls, clock, random, log } = this.#options;
    const secret = tls === undefined ? this.#options.secret : undefined;
    const identity = (): LinkIdentity => ({
      cluster,
      process,
      epochs: epochs(),
      members: members(),
      log: receiver.log,
    });
    const about = {
      peer,
      addresses: () => this.#candidates(peer),
      onOpened: () => this.#reportReached(peer),
      headers: () => linkHeaders(this.#options.addresses.own, this.#options.createdAtMs()),
      dialer: this.#dialer,
      wireVersion: this.#options.software.wireVersion,
    };
    const link = new OutboundLink({ ...about, secret, identity, receiver, clock, random, log });
    this.#outbound.set(peer, link);
    link.start();
  }
}
