/** Accepts connections from other nodes, receives their requests and sends the replies. */
import type { ProcessId } from '../../core/register/ballot.js';
import { describeMembership, sameMembership } from '../../core/members/membership.js';
import type { Membership } from '../../core/placement/ring.js';
import { oldNodeProblem, type SoftwareVersion } from '../../core/wire-version.js';
import type { Epochs, Heartbeat, LinkReceiver, NonMember, ReplyFrame, RequestFrame } from '../../ports/peers.js';
import type { RateLimitedLog } from './rate-limited-log.js';
import { CodecError } from '../wire/codec-error.js';
import { refusal } from './grpc-errors.js';
import { MESSAGE_BYTES_MAX } from './grpc-options.js';
import { negotiateWireVersion, type DuplexFrameStream } from './frame-stream.js';
import { decodeLinkRequest, encodeLinkHello, type LinkHello } from '../wire/link-frames.js';
import { encodeReplyFrame, splitReplyFrame, UPLOAD_PROGRESS } from '../wire/link-replies.js';
import { announcedCreationTime } from './link-headers.js';
import { ServerProof, wrongSecretMessage } from './peer-auth.js';
import { ServerStream } from './server-stream.js';

/** The size limit of a frame until the caller has proved that it knows the cluster secret. */
const PROOF_FRAME_BYTES_MAX = 1_024;

interface InboundLinksOptions {
  readonly cluster: string;
  readonly process: ProcessId;
  readonly epochs: () => Epochs;
  readonly members: () => Membership;
  readonly software: SoftwareVersion;
  readonly isPeer: (node: string) => boolean;
  readonly onNonMember: (caller: NonMember) => void;
  /** The cluster secret that callers must prove they know. Undefined if certificates authenticate them. */
  readonly secret: Uint8Array | undefined;
  /**
   * Returns why the caller's certificate is invalid for `node`, or for every node if `node` is undefined. Returns
   * undefined if it is valid or TLS is off.
   */
  readonly certificateProblem: (node: string | undefined, call: DuplexFrameStream) => string | undefined;
  /** Called when a peer's handshake has been accepted. */
  readonly onAccepted: (peer: ProcessId, call: DuplexFrameStream) => void;
  readonly log: RateLimitedLog;
}

export class InboundLinks {
  readonly #links = new Map<string, InboundLink>();
  readonly #calls = new Set<ServerStream>();
  #receiver: LinkReceiver | undefined;

  constructor(private readonly options: InboundLinksOptions) {}

  start(receiver: LinkReceiver): void {
    this.#receiver = receiver;
  }

  /**
   * Handles a stream opened by a peer. Rejects it if this node has not started. Peers are exempt from the upload
   * budget, so that clients cannot delay replication or heartbeats.
   */
  accept(call: DuplexFrameStream): void {
    let link: InboundLink | undefined;
    const { secret, certificateProblem } = this.options;
    let proof = secret === undefined ? undefined : new ServerProof(secret);
    const served = new ServerStream(call, this.options.log, {
      received: (bytes) => {
        if (proof !== undefined) {
          const step = proof.take(bytes);
          if ('answer' in step) return served.send(step.answer);
          if (!step.isProven)
            return this.#refuse(served, { code: 'PERMISSION_DENIED', reason: wrongSecretMessage('the caller') });
          proof = undefined;
          return served.limitFrames(MESSAGE_BYTES_MAX);
        }
        const frame = decodeLinkRequest(bytes);
        if ((frame.kind === 'hello') !== (link === undefined))
          throw new CodecError('the handshake must come first on a stream, and only once');
        if (frame.kind !== 'hello') return link?.asked(frame.position, frame.frame);
        const reason = certificateProblem(frame.hello.process.node, call);
        if (reason !== undefined) return this.#refuse(served, { code: 'PERMISSION_DENIED', reason });
        served.widenWindow();
        link = this.#acceptHandshake(frame.hello, served, call);
        if (link !== undefined) this.options.onAccepted(frame.hello.process, call);
      },
      progressed: () => link?.reportProgress(),
      drained: () => link?.resume(),
      closed: (reason) => {
        this.#calls.delete(served);
        link?.close(reason);
      },
    });
    this.#calls.add(served);
    if (proof !== undefined) served.limitFrames(PROOF_FRAME_BYTES_MAX);
    const notNode = certificateProblem(undefined, call);
    if (notNode !== undefined) this.#refuse(served, { code: 'PERMISSION_DENIED', reason: notNode });
  }

  stop(): void {
    this.#receiver = undefined;
    for (const call of [...this.#calls]) call.shutDown();
  }

  #acceptHandshake(hello: LinkHello, call: ServerStream, stream: DuplexFrameStream): InboundLink | undefined {
    const wireVersion = negotiateWireVersion(stream, this.options.software.wireVersion);
    // Validate the caller's handshake only after this node has started, because until then it does not know its peers.
    const problem = this.#receiver === undefined ? undefined : this.#validateHandshake(hello, wireVersion, stream);
    const isTaken = problem === undefined && this.#receiver?.met(hello) === true;
    if (!isTaken || this.#receiver === undefined) {
      this.#refuse(
        call,
        problem ?? { code: 'UNAVAILABLE', reason: 'this node is not accepting this peer connection at the moment' },
      );
      return undefined;
    }
    const link = this.#getOrCreateLink(hello, this.#receiver);
    link.attach(call, hello.bulk);
    const { cluster, process, epochs, members } = this.options;
    const identity = { cluster, process, epochs: epochs(), members: members(), log: this.#receiver.log };
    const software = { ...this.options.software, wireVersion };
    call.send(encodeLinkHello({ ...identity, to: hello.process.node, link: hello.link, bulk: hello.bulk, software }));
    return link;
  }

  #refuse(call: ServerStream, { code, reason }: LinkRefusal): void {
    this.options.log.warn(call.remote, { reason }, 'Refused a link');
    call.refuse(refusal(code, `Link refused: ${reason}.`));
  }

  #validateHandshake(hello: LinkHello, wireVersion: number, stream: DuplexFrameStream): LinkRefusal | undefined {
    const reason = this.#handshakeMismatch(hello, wireVersion, stream);
    return reason === undefined ? undefined : { code: 'INVALID_ARGUMENT', reason };
  }

  #handshakeMismatch(hello: LinkHello, wireVersion: number, stream: DuplexFrameStream): string | undefined {
    const { cluster, process, isPeer, epochs } = this.options;
    const members = this.options.members();
    const from = hello.process.node;
    if (hello.cluster !== cluster)
      return `node ${process.node} belongs to cluster ${cluster}, but the caller belongs to ${hello.cluster}`;
    if (hello.to !== process.node)
      return `this is node ${process.node}, but the caller expected node ${hello.to} at this address`;
    if (!isPeer(from))
      this.options.onNonMember({
        node: from,
        members: hello.members.nodes,
        createdAtMs: announcedCreationTime(stream),
      });
    const tooOld = oldNodeProblem(from, wireVersion);
    if (tooOld !== undefined) return tooOld;
    const withCaller = { nodes: [...members.nodes, from], replicas: members.replicas, zones: hello.members.zones };
    if (!isPeer(from) && sameMembership(withCaller, hello.members))
      return `node ${from} is not a member of cluster ${cluster} yet: add it with \`fulcrum add\` or \`fulcrum node --join\``;
    // Member lists must match only if both nodes have the same membership version (epoch). Otherwise the outdated node
    // adopts the newer list after connecting.
    const isSame = epochs().config !== hello.epochs.config || sameMembership(members, hello.members);
    if (!isSame) return memberMismatchMessage(process.node, members, from, hello.members);
    return isPeer(from) ? undefined : `node ${from} is not one of the other nodes of cluster ${cluster}`;
  }

  #getOrCreateLink(hello: LinkHello, receiver: LinkReceiver): InboundLink {
    const name = `${hello.process.node}/${hello.process.incarnation}/${hello.link}`;
    let link = this.#links.get(name);
    if (link === undefined) {
      link = new InboundLink(hello.process, receiver, () => this.#links.delete(name));
      this.#links.set(name, link);
    }
    return link;
  }
}

interface LinkRefusal {
  readonly code: 'INVALID_ARGUMENT' | 'PERMISSION_DENIED' | 'UNAVAILABLE';
  readonly reason: string;
}

/** Returns the error message for two nodes whose cluster files list different members. */
function memberMismatchMessage(node: string, members: Membership, from: string, theirs: Membership): string {
  return (
    `the cluster files differ: node ${node} lists ${describeMembership(members)}, but node ${from} lists ` +
    `${describeMembership(theirs)}. Nodes that count different majorities would lose writes; give both the same file`
  );
}

/** A connection from another node, consisting of a stream for small values and one for large values. */
class InboundLink {
  readonly #peer: ProcessId;
  readonly #receiver: LinkReceiver;
  readonly #unregister: () => void;
  #smallValueStream: ServerStream | undefined;
  #largeValueStream: ServerStream | undefined;
  #isClosed = false;

  constructor(peer: ProcessId, receiver: LinkReceiver, forget: () => void) {
    this.#peer = peer;
    this.#receiver = receiver;
    this.#unregister = forget;
  }

  attach(call: ServerStream, bulk: boolean): void {
    if ((bulk ? this.#largeValueStream : this.#smallValueStream) !== undefined)
      throw new CodecError('the peer opened a duplicate stream on one connection');
    if (bulk) this.#largeValueStream = call;
    else this.#smallValueStream = call;
  }

  /** Dispatches a request frame, and pauses reading if the peer is not consuming replies (backpressure). */
  asked(position: number, frame: RequestFrame | Heartbeat): void {
    this.#receiver.asked(this.#peer, position, frame, this.#respond);
    if (!this.#isBackedUp) return;
    this.#smallValueStream?.pauseReading();
    this.#largeValueStream?.pauseReading();
  }

  reportProgress(): void {
    if (!this.#isBackedUp) this.#respond(UPLOAD_PROGRESS);
  }

  /** Resumes reading if the reply queues have drained. */
  resume(): void {
    if (this.#isBackedUp) return;
    this.#smallValueStream?.resumeReading();
    this.#largeValueStream?.resumeReading();
  }

  close(reason: string): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#unregister();
    this.#smallValueStream?.end(reason);
    this.#largeValueStream?.end(reason);
  }

  get #isBackedUp(): boolean {
    return this.#smallValueStream?.isBackedUp === true || this.#largeValueStream?.isBackedUp === true;
  }

  readonly #respond = (frame: ReplyFrame): void => {
    if (this.#isClosed) return;
    const isBulk = frame.kind !== 'heartbeat' && frame.bulk;
    const call = isBulk
      ? (this.#largeValueStream ?? this.#smallValueStream)
      : (this.#smallValueStream ?? this.#largeValueStream);
    for (const part of splitReplyFrame(frame)) call?.send(encodeReplyFrame(part, this.#receiver.position()));
  };
}
