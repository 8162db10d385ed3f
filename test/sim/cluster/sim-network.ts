/** The network between simulated nodes, with seeded delays, message loss, duplication and partitions. */
import type { ProcessId } from '../../../src/core/register/ballot.js';
import type {
  Heartbeat,
  LinkEnd,
  LinkReceiver,
  NonMember,
  PeerTransport,
  ReplyFrame,
  RequestFrame,
  SingleReplyFrame,
} from '../../../src/ports/peers.js';
import type { Observer } from '../checkers/observer.js';
import type { Prng } from '../plan/prng.js';
import type { Host, Scheduler } from './scheduler.js';
import { isLockOrRelease } from '../../../src/core/register/operation.js';

export interface NetworkOptions {
  /** The mean one-way delay of a frame. */
  delayMs: number;
  /** A fixed one-way delay between two nodes, added to the random one. */
  distanceMs?: (from: string, to: string) => number;
  drop: number;
  duplicate: number;
  /** The probability that an in-flight request is lost when its link closes. Otherwise the request arrives late. */
  lostWithLink: number;
  /** Whether each direction of a link delivers frames in FIFO order. */
  ordered: boolean;
  /**
   * Makes replicas answer each key of a batch individually, instead of with one acknowledgement for the whole batch.
   */
  byKey: boolean;
  /** Refuses links from nodes that are not the called node's peers, as the real handshake does. */
  refusesNonMembers?: boolean;
  /** Returns the request frame that is sent in place of this one. */
  rewrite?: ((from: string, to: string, frame: RequestFrame) => RequestFrame) | undefined;
  /** Returns the slow node that every heartbeat to this node names, instead of its sender's vote. */
  forgedVote?: (to: string) => string | undefined;
}

/** Transforms frames in transit: either passes them through, or encodes and decodes them. */
export interface Wire {
  request(frame: RequestFrame | Heartbeat): RequestFrame | Heartbeat;
  reply(frame: ReplyFrame): ReplyFrame;
}

/** A process attached to the network. */
export interface NetworkEndpoint {
  readonly host: Host;
  readonly process: ProcessId;
  /** Returns the version number (epoch) of the consistency policy that the process currently uses. */
  readonly epoch: () => number;
  receiver: LinkReceiver | undefined;
  /** The nodes that this process connects to. */
  readonly peers: Set<string>;
  readonly membership?: () => Omit<NonMember, 'node'>;
  readonly onNonMember?: (caller: NonMember) => void;
}

type FrameName = RequestFrame['kind'] | 'heartbeat' | 'reply' | 'lock' | 'release';

interface Link {
  readonly from: NetworkEndpoint;
  readonly to: NetworkEndpoint;
  up: boolean;
  lastArrivalMs: { out: number; back: number };
}

/** Maps a special kind of frame to its general kind, so that a fault that blocks the latter blocks both. */
const CUT_AS: { readonly [kind in FrameName]?: FrameName } = {
  ownerWrite: 'accept',
  claim: 'accept',
  write: 'accept',
  compare: 'read',
  lock: 'forward',
  release: 'forward',
};

const REDIAL_MS = 80;

export class SimNetwork {
  readonly #endpoints = new Map<string, NetworkEndpoint>();
  readonly #links = new Map<string, Link>();
  /**
   * The blocked one-way links. A value of true buffers messages until the link heals, as TCP does; false discards them.
   */
  readonly #cut = new Map<string, boolean>();
  #stalled: { readonly link: Link; readonly path: string; readonly send: () => void }[] = [];

  constructor(
    private readonly scheduler: Scheduler,
    private readonly random: Prng,
    readonly options: NetworkOptions,
    private readonly wire: Wire,
    private readonly observer: Observer,
  ) {}

  /** Attaches a process to the network. Peers reach it on their next connection attempt. */
  attach(endpoint: NetworkEndpoint): PeerTransport {
    const { node } = endpoint.process;
    this.#endpoints.set(node, endpoint);
    this.#resetStaleLinks();
    return {
      start: (receiver) => {
        const joined = endpoint;
        joined.receiver = receiver;
        for (const peer of endpoint.peers) this.#dialLater(endpoint, peer);
      },
      setPeers: (members) => {
        const others = Object.keys(members).filter((peer) => peer !== node);
        const added = others.filter((peer) => !endpoint.peers.has(peer));
        for (const peer of [...endpoint.peers]) if (members[peer] === undefined) this.#forget(endpoint, peer);
        for (const peer of added) {
          endpoint.peers.add(peer);
          this.#dialLater(endpoint, peer);
        }
      },
      send: (to, frame) => {
        for (const peer of to)
          this.#send(
            node,
            peer,
            frame.kind === 'heartbeat'
              ? this.#withForgedVote(peer, frame)
              : (this.options.rewrite?.(node, peer, frame) ?? frame),
          );
      },
      queuedBytes: () => 0,
      reset: (peer) => {
        this.#drop(node, peer, 'reset', true);
      },
      stop: () => Promise.resolve(),
    };
  }

  #withForgedVote(to: string, heartbeat: Heartbeat): Heartbeat {
    const node = this.options.forgedVote?.(to);
    return node === undefined ? heartbeat : { ...heartbeat, suspect: { node, cause: 'cpu' } };
  }

  /** Removes a dead process. Connected peers see the link close, unless that direction is blocked. */
  detach(node: string): void {
    this.#endpoints.delete(node);
    for (const [name, link] of this.#links) {
      if (link.from.process.node === node) {
        link.up = false;
        this.#links.delete(name);
      } else if (link.to.process.node === node && !this.#cut.has(path(node, link.from.process.node))) {
        this.#close(link);
      }
    }
  }

  /** Closes a link. The connecting side sees the close after any buffered replies. */
  #close(link: Link): void {
    const [requester, peer] = [link.from.process.node, link.to.process.node];
    const close = (): void => this.#drop(requester, peer, 'closed by the peer', false);
    if (this.#hasHeldAnswers(link)) this.#stalled.push({ link, path: path(peer, requester), send: close });
    else close();
  }

  #hasHeldAnswers(link: Link): boolean {
    const way = path(link.to.process.node, link.from.process.node);
    return this.#stalled.some((frame) => frame.link === link && frame.path === way);
  }

  loseLink(from: string, to: string): void {
    this.#drop(from, to, 'lost', true);
  }

  isUp(from: string, to: string): boolean {
    const link = this.#links.get(path(from, to));
    return link?.up === true && link.to === this.#endpoints.get(to);
  }

  /** Blocks a direction: `n1>n2` for all frames, `accept n1>n2` for one kind, or `reply n1>n2` for replies. */
  cut(way: string, stall: boolean): void {
    this.#cut.set(way, stall);
  }

  /** Closes the link that `from` has opened to `to`, and refuses new ones. The opposite link keeps working. */
  refuseCalls(from: string, to: string): void {
    this.cut(`dial ${path(from, to)}`, false);
    this.loseLink(from, to);
  }

  healLink(way: string): void {
    this.#cut.delete(way);
    const arriving = this.#stalled.filter((frame) => way.endsWith(frame.path));
    this.#stalled = this.#stalled.filter((frame) => !way.endsWith(frame.path));
    for (const { send } of arriving) send();
    this.#resetStaleLinks();
  }

  /** Resets half-open links to dead processes once the restarted node is reachable. */
  #resetStaleLinks(): void {
    for (const link of [...this.#links.values()]) {
      const { from, to } = link;
      const [requester, peer] = [from.process.node, to.process.node];
      const successor = this.#endpoints.get(peer);
      if (successor === to || this.#cut.has(path(requester, peer)) || this.#cut.has(path(peer, requester))) continue;
      if (successor !== undefined && !this.#hasHeldAnswers(link)) this.#drop(requester, peer, 'refused', false);
    }
  }

  healAll(): void {
    for (const way of [...this.#cut.keys()]) this.healLink(way);
  }

  #send(node: string, peer: string, frame: RequestFrame | Heartbeat): void {
    const link = this.#links.get(path(node, peer));
    if (link?.up !== true) return;
    this.observer.requested(node, peer, frame);
    const position = link.from.receiver!.position();
    const lostWithLink = this.random.chance(this.options.lostWithLink);
    this.#travel(link, 'out', nameOf(frame), () => {
      if (!link.up && lostWithLink) return;
      const epoch = link.to.epoch();
      const answer = (reply: ReplyFrame): void => {
        this.observer.replied(peer, node, frame, reply, epoch);
        if (link.up) this.#answer(link, reply);
      };
      if (this.options.byKey && hasSingleReply(frame)) answer(exceptingAll(frame));
      else link.to.receiver?.asked(link.from.process, position, this.wire.request(frame), answer);
    });
  }

  #answer(link: Link, frame: ReplyFrame): void {
    const position = link.to.receiver!.position();
    this.#travel(link, 'back', frame.kind === 'heartbeat' ? 'heartbeat' : 'reply', () => {
      if (link.up) link.from.receiver?.answered(link.to.process, position, this.wire.reply(frame));
    });
  }

  #travel(link: Link, direction: 'out' | 'back', kind: FrameName, arrive: () => void): void {
    const [from, to] = direction === 'out' ? [link.from, link.to] : [link.to, link.from];
    const name = path(from.process.node, to.process.node);
    const general = CUT_AS[kind] ?? kind;
    const stall = this.#cut.get(name) ?? this.#cut.get(`${general} ${name}`) ?? this.#cut.get(`${kind} ${name}`);
    if (stall === false || this.random.chance(this.options.drop)) return;
    if (stall === true) {
      this.#stalled.push({ link, path: name, send: () => this.scheduler.after(0, to.host, arrive) });
      return;
    }
    // Duplicate only idempotent messages (docs/protocol.md rules 4, 5 and 9). The others rely on the real transport's
    // at-most-once delivery.
    const copies = general !== 'forward' && this.random.chance(this.options.duplicate) ? 2 : 1;
    for (let copy = 0; copy < copies; copy += 1) {
      const { nowMs } = this.scheduler;
      let delay = this.random.around(this.options.delayMs);
      delay += this.options.distanceMs?.(from.process.node, to.process.node) ?? 0;
      if (this.options.ordered) {
        delay = Math.max(delay, link.lastArrivalMs[direction] - nowMs);
        link.lastArrivalMs[direction] = nowMs + delay;
      }
      this.scheduler.after(delay, to.host, arrive);
    }
  }

  #drop(from: string, to: string, reason: string, atOnce: boolean): void {
    const link = this.#links.get(path(from, to));
    if (link === undefined) return;
    this.#links.delete(path(from, to));
    const down = (): void => {
      link.up = false;
      this.#dialLater(link.from, to);
      link.from.receiver?.down(to, reason);
    };
    if (atOnce) down();
    else this.scheduler.after(this.random.around(this.options.delayMs), link.from.host, down);
  }

  #forget(endpoint: NetworkEndpoint, peer: string): void {
    endpoint.peers.delete(peer);
    const name = path(endpoint.process.node, peer);
    const link = this.#links.get(name);
    if (link !== undefined) link.up = false;
    this.#links.delete(name);
  }

  #dialLater(from: NetworkEndpoint, to: string): void {
    if (!from.peers.has(to)) return;
    this.scheduler.atTime(this.random.around(REDIAL_MS), from.host, () => {
      this.#dial(from, to);
    });
  }

  #dial(from: NetworkEndpoint, to: string): void {
    const { node } = from.process;
    const peer = this.#endpoints.get(to);
    const ways = [path(node, to), path(to, node), `dial ${path(node, to)}`];
    const isCut = ways.some((way) => this.#cut.has(way)) || peer?.host.isStopped === true;
    if (this.options.refusesNonMembers && !isCut && peer?.receiver !== undefined && !peer.peers.has(node)) {
      if (from.membership !== undefined) peer.onNonMember?.({ node, ...from.membership() });
      return this.#dialLater(from, to);
    }
    if (peer?.receiver === undefined || from.receiver === undefined || isCut || !peer.receiver.met(endOf(from))) {
      this.#dialLater(from, to);
      return;
    }
    this.#links.set(path(node, to), { from, to: peer, up: true, lastArrivalMs: { out: 0, back: 0 } });
    from.receiver.up(endOf(peer));
  }
}

/** A frame that forwards steps of transactions is named after the first one. */
function nameOf(frame: RequestFrame | Heartbeat): FrameName {
  if (frame.kind === 'forward')
    for (const request of frame.messages)
      if (request.kind === 'mutate' && isLockOrRelease(request.operation.mutation))
        return request.operation.mutation.kind;
  return frame.kind;
}

function endOf({ process, receiver }: NetworkEndpoint): LinkEnd {
  return { process, log: receiver!.log };
}

function hasSingleReply(frame: RequestFrame | Heartbeat): frame is SingleReplyFrame {
  return frame.kind === 'ownerWrite' || frame.kind === 'claim' || frame.kind === 'write' || frame.kind === 'compare';
}

function exceptingAll({ id, bulk, messages }: SingleReplyFrame): ReplyFrame {
  return { kind: 'agreed', to: id, bulk, exceptions: messages.map((_, index) => index) };
}

function path(from: string, to: string): string {
  return `${from}>${to}`;
}
