/**
 * Manages the links to other nodes: batches outgoing messages, matches replies to requests, detects failures, and
 * applies backpressure when a peer's send queue is full.
 */
import type { Micros, ProcessId } from '../../core/register/ballot.js';
import { HEARTBEAT_MS, LINK_QUEUE_BYTES_MAX, SLOW_START_MS, SUSPECT_AFTER_MS } from '../../core/defaults.js';
import { LATE_TOTAL_MS } from '../../core/peers/delay-outlier.js';
import { PauseAwareClock } from '../../core/peers/pause-aware-clock.js';
import { heartbeatPeriodMs } from '../../core/peers/peer-liveness.js';
import type { MemberAddress } from '../../core/members/rebalance-plan.js';
import type { WalPosition } from '../../core/members/wal-position.js';
import type { LinkStats } from '../../core/live/node-stats.js';
import type { PeerMessage } from '../../core/register/peer-message.js';
import type { BackgroundMessage } from '../../core/repair/repair-message.js';
import type { Request } from '../../core/requests/request.js';
import type { Timer } from '../../ports/clock.js';
import type {
  Epochs,
  Heartbeat,
  HeartbeatReply,
  LinkEnd,
  LinkReceiver,
  PeerTransport,
  ReplyFrame,
  RequestFrame,
  SingleReplyFrame,
} from '../../ports/peers.js';
import { PendingFrameAcks, type FrameSink, type ReplySink } from './pending-replies.js';
import { Outbox, type DraftFrame, type FrameKind, type LinkMessage } from './outbox.js';
import { NO_EPOCH, type PeerWalPositions } from './peer-wal-positions.js';
import { INITIAL_PEER_PROCESS_STATE, newPeer, recordHeartbeat, type Contact, type Peer } from './peer.js';
import { PeerClocks, type PeerClocksOptions } from './peer-clocks.js';
import { answerFrame, type PeerService } from './peer-service.js';
import { InFlightFrames, type PendingFrame } from './in-flight-frames.js';
import { NodeRanking } from './node-ranking.js';
import { SlowNodeDetector, type SlowNodeDetectorOptions } from './slow-node-detector.js';

/** Builds an outgoing frame from its assigned ID and the current policy and membership epochs. */
export type FrameFactory = (id: number, epochs: Epochs) => SingleReplyFrame;

interface PeerLinksOptions extends PeerClocksOptions, SlowNodeDetectorOptions {
  readonly addresses: Readonly<{ [node: string]: MemberAddress }>;
  readonly transport: PeerTransport;
  readonly heard: PeerWalPositions;
  /** Returns whether this node's disk is full, which heartbeats report. */
  readonly isFull?: () => boolean;
}

/** A link that is open but silent for this long is dropped and dialled again. */
const RESET_AFTER_MS = 5 * SUSPECT_AFTER_MS;
/** If the heartbeat timer is later than this, the rest of the delay counts as a pause of this process. */
const TIMER_DELAY_MAX_MS = 50;

export class PeerLinks implements LinkReceiver {
  readonly #options: PeerLinksOptions;
  readonly #peers = new Map<string, Peer>();
  /** A clock that excludes pauses of this process, so that a local stall does not make peers look dead. */
  readonly #pauseAwareClock: PauseAwareClock;
  readonly clocks: PeerClocks;
  readonly detector: SlowNodeDetector;
  readonly ranking: NodeRanking;
  readonly #outbox = new Outbox();
  readonly #inFlightFrames = new InFlightFrames();
  /** Handles incoming peer requests. Set by `start`. */
  #service!: PeerService;
  #nextFrame = 1;
  #timer: Timer | undefined;
  #voteTimer: Timer | undefined;
  /** Whether only heartbeat traffic has arrived since the last heartbeat was sent. */
  #isQuiet = false;
  #isStopping = false;
  #stopped = false;

  constructor(options: PeerLinksOptions) {
    this.#options = options;
    this.#pauseAwareClock = new PauseAwareClock(SUSPECT_AFTER_MS / 2);
    this.clocks = new PeerClocks(options);
    this.ranking = new NodeRanking(this, options);
    const onSlowNode = (before: string | undefined): void => {
      this.ranking.slowNodeChanged(before);
      options.onSlowNode?.(before);
    };
    this.detector = new SlowNodeDetector({ ...options, onSlowNode }, this.clocks.distances);
    for (const id of Object.keys(options.addresses)) this.#add(id);
  }

  start(service: PeerService): void {
    this.#service = service;
    this.#options.transport.start(this);
    this.#options.transport.setPeers(this.#options.addresses);
    this.#sendHeartbeats();
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    this.#timer?.cancel();
    this.#voteTimer?.cancel();
    await this.#options.transport.stop();
  }

  /** Replaces the set of peers and their addresses. */
  setPeers(members: Readonly<{ [node: string]: MemberAddress }>): void {
    const { transport } = this.#options;
    for (const id of [...this.#peers.keys()].filter((peer) => members[peer] === undefined)) {
      this.down(id, 'the peer was removed from the cluster');
      this.#peers.delete(id);
    }
    for (const id of Object.keys(members)) this.#add(id);
    transport.setPeers(members);
  }

  reachable(id: string): boolean {
    const peer = this.#peers.get(id);
    return peer?.votes === true && peer.liveness.reachable(this.#pauseAwareNowMs());
  }

  /** Returns the current contact with the peer, if this node has yet to catch up in it. */
  contactToCatchUp(id: string): Contact | undefined {
    const contact = this.#peers.get(id)?.contact;
    return contact?.isCaughtUp === false ? contact : undefined;
  }

  /**
   * Whether the peer is reachable, and this node has missed none of its messages since it caught up with it. Unlike the
   * failure detector, this counts a pause of this process as silence.
   */
  isCaughtUpWith(id: string): boolean {
    const peer = this.#peers.get(id);
    if (peer?.contact?.isCaughtUp !== true || !peer.votes) return false;
    const nowMs = this.#options.clock.monotonicMs();
    return nowMs - peer.lastHeardMs < SUSPECT_AFTER_MS && peer.liveness.reachable(this.#pauseAwareClock.at(nowMs));
  }

  get peers(): Readonly<Peer>[] {
    return [...this.#peers.values()];
  }

  /** Whether the peer has announced its stop. */
  isStopping(id: string): boolean {
    return this.#peers.get(id)?.isStopping === true;
  }

  /** Whether the peer is connected, even if it does not vote. */
  isUp(id: string): boolean {
    return this.#peers.get(id)?.linkUp === true;
  }

  /** Whether the peer is reachable and has reported a full disk. */
  isFull(id: string): boolean {
    return this.#peers.get(id)?.isFull === true && this.reachable(id);
  }

  /** Sends a heartbeat to each of these peers that is connected. */
  announce(peers: Iterable<string> = this.#peers.keys()): void {
    const { clock, transport, isFull } = this.#options;
    const ids = [...peers].filter((id) => this.isUp(id));
    const space = isFull?.() === true && { isFull: true as const };
    const { suspect } = this.detector;
    const heartbeat = {
      kind: 'heartbeat',
      sentMs: clock.monotonicMs(),
      ...space,
      ...(suspect && { suspect }),
    } as const;
    for (const id of ids) this.#peers.get(id)!.delays.unansweredMs.push(heartbeat.sentMs);
    // A frame for several peers is encoded for the oldest of them, which would drop the flag.
    if (this.#isStopping) for (const id of ids) transport.send([id], { ...heartbeat, isStopping: true });
    else if (ids.length > 0) transport.send(ids, heartbeat);
  }

  /** Tells the connected peers that this node is stopping. */
  announceStop(): void {
    this.#isStopping = true;
    this.announce();
  }

  isVoter(id: string): boolean {
    return this.#peers.get(id)?.votes === true;
  }

  /** Whether the peer is warming up after a recent restart, so it is slow and may be behind on many keys. */
  isCold(id: string): boolean {
    const untilMs = this.#peers.get(id)?.coldUntilMs ?? 0;
    return untilMs > 0 && this.#options.clock.monotonicMs() < untilMs;
  }

  votes(id: string, votes: boolean): void {
    const peer = this.#peers.get(id);
    if (peer === undefined || peer.votes === votes) return;
    peer.votes = votes;
    if (votes && peer.coldUntilMs === Infinity) peer.coldUntilMs = this.#options.clock.monotonicMs() + SLOW_START_MS;
    if (votes && peer.linkUp) this.#service.background.linkUp(id);
  }

  /** Returns evidence that the peer has lost data, or undefined if there is none. */
  lossEvidence(id: string): string | undefined {
    const end = this.#peers.get(id)?.end;
    return end === undefined ? undefined : this.#options.heard.lossEvidence(end);
  }

  /** Fails the outstanding vote requests of the previous membership epoch (docs/protocol.md rule 18a). */
  newEpoch(): void {
    this.#inFlightFrames.newEpoch();
  }

  /**
   * Whether the peer is a connected voter with space in its send queue. True even if the failure detector suspects the
   * peer, because it may recover.
   */
  canSend(id: string): boolean {
    const peer = this.#peers.get(id);
    return peer?.linkUp === true && peer.votes && this.#options.transport.queuedBytes(id) < LINK_QUEUE_BYTES_MAX;
  }

  /** Queues a message until the end of this event loop iteration. `sink` gets at most one reply per target. */
  request(targets: readonly string[], message: PeerMessage, sink: ReplySink, token: number): void {
    if (targets.length > 0) this.#queue(message.kind, targets, message, sink, token);
  }

  /** Flushes the outbox and sends a frame immediately. Each target acknowledges the frame as a unit. */
  ask(targets: readonly string[], frame: FrameFactory, sink: FrameSink): void {
    this.#flush();
    const { transport, clock } = this.#options;
    const id = this.#nextFrame++;
    const awaited = new PendingFrameAcks(targets, sink, clock.monotonicMs());
    transport.send(targets, frame(id, this.#service.epochs()));
    this.#track(id, awaited, targets);
  }

  forward(target: string, request: Request, sink: ReplySink, token: number): void {
    this.#queue('forward', [target], request, sink, token);
  }

  /**
   * Sends a repair, membership or range request. The peer handles the first two even if the two nodes have different
   * policy or membership epochs.
   */
  repair(target: string, request: BackgroundMessage, sink: ReplySink, token = 0): void {
    this.#queue('repair', [target], request, sink, token);
  }

  /** Returns how much longer to wait for a request sent at `sentMs`. It is 0 unless a slow link is making progress. */
  extensionMs(id: string, sentMs: number): number {
    return this.#peers.get(id)?.progress.extensionMs(sentMs, this.#options.clock.monotonicMs()) ?? 0;
  }

  stats(): LinkStats[] {
    const nowMs = this.#options.clock.monotonicMs();
    return Array.from(this.#peers.values(), ({ id, linkUp, liveness, lastHeardMs }) => ({
      id,
      reachable: this.reachable(id),
      verdict: liveness.verdict(this.#pauseAwareNowMs()),
      phi: linkUp ? liveness.phi(this.#pauseAwareNowMs()) : undefined,
      heardMsAgo: lastHeardMs === -Infinity ? undefined : nowMs - lastHeardMs,
      roundTripMs: this.clocks.measured(id)?.roundTripMs,
      clockOffsetMs: this.clocks.measured(id)?.clockOffsetMs,
      queuedBytes: this.#options.transport.queuedBytes(id),
    }));
  }

  /** Returns this node's time, which is the majority's if the local clock is wrong. */
  now(): Micros {
    return this.clocks.now();
  }

  get log(): WalPosition {
    return this.#service.members.log;
  }

  /** This node's current policy and membership epochs. */
  get epochs(): Epochs {
    return this.#service.epochs();
  }

  position(): number {
    return this.#service.position();
  }

  met(end: LinkEnd): boolean {
    const peer = this.#peers.get(end.process.node);
    if (peer === undefined || !this.#options.heard.met(end)) return false;
    if (peer.end?.process.incarnation !== end.process.incarnation) {
      Object.assign(peer, INITIAL_PEER_PROCESS_STATE);
      if (peer.end !== undefined) peer.coldUntilMs = Infinity;
    }
    peer.end = end;
    // A link in either direction is new, so frames may have been lost with the previous one.
    peer.contact = undefined;
    return true;
  }

  up(end: LinkEnd): void {
    const id = end.process.node;
    const peer = this.#peers.get(id);
    if (peer === undefined || !this.met(end)) return;
    peer.linkUp = true;
    peer.delays.unansweredMs = [];
    peer.delays.askedAtMs = Infinity;
    this.#heardFrom(peer);
    peer.liveness.linkUp(this.#pauseAwareNowMs());
    this.#options.log.info({ peer: id, incarnation: end.process.incarnation }, 'link up');
    // A starting node needs its peers' clocks by the time it votes.
    if (this.clocks.measured(id) === undefined) this.announce([id]);
    this.#service.members.linkUp(id);
    if (peer.votes) this.#service.background.linkUp(id);
  }

  down(id: string, reason: string): void {
    const peer = this.#peers.get(id);
    if (peer === undefined) return;
    if (peer.linkUp && !this.#stopped) this.#options.log.warn({ peer: id, reason }, 'link down');
    peer.linkUp = false;
    peer.view = undefined;
    this.#service.members.linkDown(id);
    peer.liveness.linkDown();
    this.#inFlightFrames.lost(id);
  }

  outstanding(id: string): () => boolean {
    return this.#inFlightFrames.outstanding(id);
  }

  progressed(from: ProcessId): void {
    const peer = this.#peers.get(from.node);
    if (peer === undefined || !this.#options.heard.isPresent(from)) return;
    this.#heardFrom(peer);
    peer.liveness.heard(this.#pauseAwareNowMs());
    peer.progress.moved(peer.lastHeardMs);
  }

  answered(from: ProcessId, position: number, frame: ReplyFrame): void {
    const id = from.node;
    const peer = this.#peers.get(id);
    if (peer === undefined || !this.#options.heard.isPresent(from)) return;
    const isOfEpoch = frame.kind !== 'heartbeat' && this.#inFlightFrames.isOfEpoch(frame.to);
    this.#options.heard.heard(from, position, isOfEpoch ? this.#service.epochs().config : NO_EPOCH);
    this.#heardFrom(peer);
    peer.delays.askedAtMs = Infinity;
    if (frame.kind === 'heartbeat') {
      peer.liveness.heartbeat(this.#pauseAwareNowMs());
      peer.view = frame.view;
      peer.delays.answered(frame.sentMs, peer.lastHeardMs, frame.load);
      this.clocks.heard(id, frame.sentMs, frame.clock);
      this.#service.users.heard(frame.users);
      this.#updateContact(peer);
      return;
    }
    peer.liveness.heard(this.#pauseAwareNowMs());
    this.#isQuiet = false;
    const request = this.#inFlightFrames.get(frame.to);
    peer.progress.replied(request?.sentMs ?? peer.lastHeardMs, peer.lastHeardMs);
    if (request?.isVote === true) peer.delays.ended(peer.lastHeardMs - request.sentMs);
    this.#inFlightFrames.answered(id, frame);
  }

  asked(
    from: ProcessId,
    position: number,
    frame: RequestFrame | Heartbeat,
    respond: (frame: ReplyFrame) => void,
  ): void {
    if (!this.#options.heard.isPresent(from)) return;
    this.#options.heard.heard(from, position, frame.kind === 'heartbeat' ? NO_EPOCH : frame.epochs.config);
    if (frame.kind === 'heartbeat') return respond(this.#answerHeartbeat(from.node, frame));
    this.#isQuiet = false;
    answerFrame(this.#service, this.#options.clock, from.node, frame, respond);
  }

  #heardFrom(peer: Peer): void {
    const nowMs = this.#options.clock.monotonicMs();
    if (nowMs - peer.lastHeardMs >= SUSPECT_AFTER_MS) peer.contact = undefined;
    peer.lastHeardMs = nowMs;
  }

  /** A peer sends its writes on its own link to this node, so only its view shows whether they arrive. */
  #updateContact(peer: Peer): void {
    if (peer.view?.reachesCaller !== true || !peer.votes) peer.contact = undefined;
    else if (peer.contact === undefined) {
      peer.contact = { isCaughtUp: false };
      this.#service.background.contactBegan(peer.id);
    }
  }

  #answerHeartbeat(id: string, heartbeat: Heartbeat): HeartbeatReply {
    const { clock } = this.#options;
    const { members, users } = this.#service;
    const peer = this.#peers.get(id);
    const hasNewVote = peer?.suspect?.node !== heartbeat.suspect?.node;
    if (peer !== undefined) recordHeartbeat(peer, heartbeat, clock.monotonicMs());
    if (hasNewVote) this.#countVotes();
    if (peer !== undefined && heartbeat.isStopping && peer.owesReplies === undefined) {
      this.#flush();
      peer.owesReplies = this.outstanding(id);
    }
    const hasReleasedCaller = peer?.owesReplies?.() === false;
    const view = { votes: members.votes, reachesCaller: this.reachable(id), hasReleasedCaller };
    const { load } = this.detector;
    return {
      kind: 'heartbeat',
      sentMs: heartbeat.sentMs,
      clock: clock.physicalMicros(),
      users: users.epoch,
      view,
      load,
    };
  }

  /** Returns whether this node's vote for a slow node has changed. */
  #vote(): boolean {
    const hasChanged = this.detector.vote(this.peers);
    this.#countVotes();
    return hasChanged;
  }

  #countVotes(): void {
    const votes = this.peers.filter(({ id }) => this.reachable(id)).map(({ suspect }) => suspect);
    this.detector.count(votes);
  }

  #queue(kind: FrameKind, targets: readonly string[], message: LinkMessage, sink: ReplySink, token: number): void {
    if (this.#outbox.add(kind, targets, message, sink, token))
      this.#options.clock.defer(() => {
        this.#flush();
      });
  }

  #flush(): void {
    for (const draft of this.#outbox.take()) this.#send(draft);
  }

  #send(draft: DraftFrame): void {
    const { transport, clock } = this.#options;
    const epochs = this.#service.epochs();
    const id = this.#nextFrame++;
    draft.calls.sent(clock.monotonicMs(), draft.kind !== 'forward' && draft.kind !== 'repair');
    transport.send(draft.calls.targets, {
      kind: draft.kind,
      id,
      bulk: draft.bulk,
      epochs,
      messages: draft.messages,
    } as RequestFrame);
    this.#track(id, draft.calls, draft.calls.targets);
  }

  /** Awaits the replies to a sent frame. Targets whose link is down count as unreachable at once. */
  #track(id: number, awaited: PendingFrame, targets: readonly string[]): void {
    for (const target of awaited.isVote ? targets : []) {
      const delays = this.#peers.get(target)?.delays;
      if (delays?.askedAtMs === Infinity) delays.askedAtMs = awaited.sentMs;
    }
    this.#inFlightFrames.add(
      id,
      awaited,
      targets.filter((target) => !this.isUp(target)),
    );
  }

  #sendHeartbeats(): void {
    const { clock, transport } = this.#options;
    const nowMs = clock.monotonicMs();
    this.#pauseAwareClock.tick(nowMs);
    this.clocks.tick();
    const up = Array.from(this.#peers.values()).filter((peer) => peer.linkUp);
    this.#vote();
    // An overdue reply is checked again before the next heartbeat, so that a frozen peer is set aside sooner.
    if (
      up.some(
        ({ delays }) => nowMs - delays.owesSinceMs >= HEARTBEAT_MS / 2 && nowMs - delays.owesSinceMs < LATE_TOTAL_MS,
      )
    )
      this.#voteTimer = clock.setTimer(HEARTBEAT_MS / 2, () => {
        if (this.#vote()) this.announce();
      });
    this.announce();
    for (const peer of up) {
      if (nowMs - Math.max(peer.lastHeardMs, peer.resetAtMs) < RESET_AFTER_MS) continue;
      this.#options.log.warn(
        { peer: peer.id, silentMs: Math.round(nowMs - peer.lastHeardMs) },
        'the peer has stopped responding; reconnecting',
      );
      peer.resetAtMs = nowMs;
      transport.reset(peer.id);
    }
    this.#inFlightFrames.dropExpired(nowMs);
    const areAllPeersReachable = [...this.#peers.values()].every(({ id }) => this.reachable(id));
    const periodMs = heartbeatPeriodMs({ peers: this.#peers.size, areAllPeersReachable, isQuiet: this.#isQuiet });
    this.#isQuiet = true;
    this.detector.tick(periodMs);
    this.#pauseAwareClock.limitStep(periodMs + TIMER_DELAY_MAX_MS);
    this.#timer = clock.setTimer(periodMs, () => this.#sendHeartbeats());
  }

  #add(id: string): void {
    if (id !== this.#options.self && !this.#peers.has(id)) this.#peers.set(id, newPeer(id, this.#pauseAwareNowMs()));
  }

  #pauseAwareNowMs(): number {
    return this.#pauseAwareClock.at(this.#options.clock.monotonicMs());
  }
}
