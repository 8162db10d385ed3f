/**
 * The state machine that decides when this node may vote (docs/protocol.md rules 2 and 18). At startup the node checks
 * its write-ahead log (WAL) against the positions that its peers have recorded, and catches up with them. If the WAL
 * was replaced or may have lost entries, the node rejoins as a learner and votes again only after it has fetched the
 * records that a majority agrees on.
 */
import { majority } from '../../core/level.js';
import type { WalPosition } from '../../core/members/wal-position.js';
import {
  isLearning,
  isRecoveredVoter,
  withLearner,
  withVoter,
  type VoterId,
  type MembershipConfig,
} from '../../core/members/membership-config.js';
import { memberStatusOf, type MemberPhase, type MemberStatus } from '../../core/members/member-status.js';
import type { RepairReply, RepairRequest } from '../../core/repair/repair-message.js';
import { isVoterOrLeaving, type Arc } from '../../core/placement/ring.js';
import { starting } from '../../core/requests/refusals.js';
import type { ErrorReply } from '../../core/requests/request.js';
import type { Timer } from '../../ports/clock.js';
import { requestFromPeer } from '../requests/peer-request.js';
import {
  dataLossEntry,
  NEW_CLUSTER_ENTRY,
  walIdEntry,
  membersEntry,
  type PersistentMetadata,
} from '../replica/persistent-metadata.js';
import { LocalMembership, type LocalMembershipDeps } from './local-membership.js';
import type { Learner } from './sync/learner.js';
import { SyncProgress } from './sync/sync-task.js';
import type { MembershipRegister } from './membership-register.js';
import { PeerRoundRobin } from './round-robin.js';
import { PeerWalReports } from './peer-wal-reports.js';

export interface MemberLifecycleDeps extends LocalMembershipDeps {
  readonly memory: PersistentMetadata;
  /** This node's WAL position at startup. */
  readonly position: number;
  /** Whether the local startup checks found no sign of lost data. */
  readonly isWalIntact: boolean;
  readonly learner: Learner;
  readonly register: MembershipRegister;
  /** Called when this node becomes a voter. */
  readonly onVote: () => void;
  /** Called when the membership configuration changes, and when this node becomes a voter. */
  readonly onMembershipChange: () => void;
  /** Called once this node is decommissioned and a majority of the remaining nodes knows it. */
  readonly onRemoved: () => void;
  /** Called if this node is found to have lost data after it became a voter. The node must restart. */
  readonly onDataLoss: (lossEvidence: string) => void;
}

type RepairRequestOf<K> = Extract<RepairRequest, { readonly kind: K }>;
type ReplyCallback = (reply: RepairReply) => void;

/** Interval for retrying peers and advancing the state machine. */
const POLL_MS = 100;

export class MemberLifecycle {
  readonly #deps: MemberLifecycleDeps;
  /** Whether this node may trust its own disk if a peer does not respond (docs/protocol.md rule 2e). */
  readonly #isDiskTrusted: boolean;
  readonly #reports: PeerWalReports;
  /** Peers that this node has finished synchronizing with in the current phase. */
  readonly #syncedPeers = new Set<string>();
  readonly #membership: LocalMembership;
  #walId: string;
  #phase: MemberPhase = 'asking';
  #lossEvidence = '';
  #isBusy = false;
  /** The progress of the latest synchronization with a peer. */
  #progress = new SyncProgress();
  readonly #roundRobin = new PeerRoundRobin();
  /** Whether this process, as a learner, has finished synchronizing with enough voters. */
  #hasSynced = false;
  #timer: Timer | undefined;
  #stopped = false;

  constructor(deps: MemberLifecycleDeps) {
    this.#deps = deps;
    const { memory, isWalIntact, context } = deps;
    this.#isDiskTrusted = isWalIntact && memory.members !== undefined;
    this.#membership = new LocalMembership(deps, memory.membershipConfig);
    this.#reports = new PeerWalReports(deps);
    this.#walId = memory.log ?? context.random.hex64();
  }

  /** Starts the state machine. Calls `begin` once the node may open its peer links. */
  start(begin: () => void): void {
    const { context, memory } = this.#deps;
    this.#reports.begin();
    // Persist a new WAL ID before any peer sees it, so that it survives a crash.
    if (memory.log === undefined) {
      context.replica.writeMetadata(NEW_CLUSTER_ENTRY);
      context.replica.writeMetadata(walIdEntry(this.#walId));
    }
    context.replica.whenWritten(() => {
      if (this.#stopped) return;
      begin();
      this.#poll();
    });
  }

  stop(): void {
    this.#stopped = true;
    this.#timer?.cancel();
  }

  get config(): MembershipConfig {
    return this.#membership.now;
  }

  get memberStatus(): MemberStatus {
    const compared = this.#syncedPeers.size + (this.#isBusy ? this.#progress.fraction : 0);
    const peers = this.#deps.ring.nodes.length - 1;
    const remainingMs = this.#progress.stream?.remainingMs;
    return memberStatusOf(this.#phase, {
      silent: this.#reports.silent,
      isFirstStart: this.#deps.memory.members === undefined,
      lossEvidence: this.#lossEvidence,
      compared,
      peers,
      remainingMs,
    });
  }

  /** Returns the reply to a request that arrives before this node votes. */
  refusal(): ErrorReply {
    return starting(this.memberStatus.reason, this.#blockingPeers);
  }

  /** The unavailable peers that keep this node from becoming a voter, or undefined if it only needs time. */
  get #blockingPeers(): string[] | undefined {
    const [{ ring }, { node }] = [this.#deps, this.voterId];
    const { silent, voters, isWaiting } = this.#reports;
    if (isWaiting || ring.hasMajorities(node, voters)) return undefined;
    if (this.#phase === 'in doubt' || this.#phase === 'learning')
      return ring.othersThan(node).filter((peer) => !voters.includes(peer));
    return this.#isDiskTrusted || silent.length === 0 ? undefined : silent;
  }

  get learnt(): number {
    return this.#deps.learner.learnt;
  }

  get votes(): boolean {
    return this.#phase === 'voting';
  }

  /** This node's WAL ID, and its WAL position at startup. */
  get log(): WalPosition {
    return { log: this.#walId, position: this.#deps.position };
  }

  /** Called when a peer connects. Exchanges voting status and membership configuration with it again. */
  linkUp(peer: string): void {
    this.linkDown(peer);
    this.#poll();
  }

  /**
   * Discards what a disconnected peer reported about this node's write-ahead log, because the report may become
   * outdated.
   */
  linkDown(peer: string): void {
    this.#reports.lost(peer);
  }

  /** Repeats the status exchange with a peer whose membership configuration may have changed. */
  askAgain(peer: string): void {
    if (this.#reports.markUninformed(peer)) this.#poll();
  }

  /** Handles a peer's voting status and membership configuration. Replies after adopting the configuration. */
  onPeerStatus(from: string, { config, votes }: RepairRequestOf<'membership'>, done: ReplyCallback): void {
    this.adopt(config, () => {
      const { links } = this.#deps.context;
      // A voter stays a voter until it restarts, so ignore `votes: false`: from a known voter it can only be a delayed
      // message.
      if (votes) links.votes(from, this.#membership.mayVote(from));
      done({
        kind: 'membership',
        config: this.config,
        votes: this.votes,
        lossEvidence: links.lossEvidence(from) ?? '',
        isNewCluster: true,
      });
    });
  }

  /** Handles a peer's request to become a learner or, once it has caught up, a voter. */
  exchange({ voterId, hasSynced }: RepairRequestOf<'exchange'>, done: ReplyCallback): void {
    if (!this.votes) return done({ kind: 'declined', reason: `this node does not vote: ${this.memberStatus.reason}` });
    const step = (config: MembershipConfig): MembershipConfig | undefined =>
      hasSynced ? withVoter(config, voterId) : withLearner(config, voterId);
    this.#deps.register.change(this.config, step, (config) => {
      if (config === undefined)
        return done({
          kind: 'declined',
          reason: 'the membership change conflicts with the current configuration, or no majority confirmed it',
        });
      this.adopt(config, () => done({ kind: 'membership', config: this.config, votes: this.votes, lossEvidence: '' }));
    });
  }

  get voterId(): VoterId {
    return { node: this.#deps.context.self.node, log: this.#walId };
  }

  get #isRegisteredVoter(): boolean {
    return isRecoveredVoter(this.config, this.voterId);
  }

  /**
   * Shuts down this decommissioned node once a majority of the remaining nodes knows of its removal. Until then,
   * quorums may still need it.
   */
  #leave(): void {
    const { ring, onRemoved } = this.#deps;
    if (ring.nodes.filter((node) => this.#reports.knows(node)).length >= majority(ring.nodes.length)) onRemoved();
  }

  /** Advances the state machine, and polls until this node votes and all connected peers know its status. */
  #poll(): void {
    if (this.#stopped) return;
    const { uninformed } = this.#reports;
    const isSettled = this.votes && !this.#membership.isWronglyLearner(this.voterId);
    for (const peer of uninformed) this.#exchangeStatus(peer);
    if (!isSettled && !this.#isBusy) this.#advance();
    this.#timer?.cancel();
    if (!isSettled || uninformed.length > 0)
      this.#timer = this.#deps.context.clock.setTimer(POLL_MS, () => this.#poll());
  }

  #exchangeStatus(peer: string): void {
    const [{ context }, { config, votes }] = [this.#deps, this];
    const request = { kind: 'membership', config, votes, isNewCluster: true } as const;
    requestFromPeer(context, peer, request, 'membership', (reply) => {
      if (reply === undefined || this.#stopped) return;
      this.adopt(reply.config, () => {
        // Ignore a reply from an older epoch. The next poll queries the peer again.
        if (reply.config.epoch !== this.config.epoch) return;
        this.#reports.recordReport(peer, reply, config === this.config && votes === this.votes);
        if (reply.votes) context.links.votes(peer, this.#membership.mayVote(peer));
        if (this.#membership.isRemoved) return this.#leave();
        if (!this.votes && !this.#isBusy) this.#advance();
        else if (this.votes && reply.lossEvidence !== '') this.#deps.onDataLoss(reply.lossEvidence);
      });
    });
  }

  #advance(): void {
    switch (this.#phase) {
      case 'asking':
        return this.#verifyWal();
      case 'catching up':
        return this.#learn(false);
      case 'in doubt':
        // If an operator has accepted this node's data loss, it votes with the data it has left (docs/protocol.md rule
        // 18i). Otherwise it asks to rejoin as a learner.
        return this.#isRegisteredVoter ? this.#becomeVoter() : this.#requestVoterReplacement(false);
      case 'learning':
        if (isLearning(this.config, this.voterId)) return this.#learn(true);
        // The configuration lists this node as recovered. Unless this process did the recovery itself, the disk may be
        // an old copy taken before recovery finished, so verify the WAL with the peers again.
        if (this.#isRegisteredVoter) return this.#hasSynced ? this.#becomeVoter() : this.#enterPhase('asking');
        // A delayed request, sent before this node restarted, registered it as a learner under an old WAL ID. Go back
        // and register again.
        return this.#enterPhase('in doubt', this.#lossEvidence);
      case 'voting':
        return this.#requestVoterReplacement(true);
    }
  }

  /** Decides from the peers' reports whether this node's WAL can be trusted (docs/protocol.md rules 2c to 2e). */
  #verifyWal(): void {
    const { context, memory, ring } = this.#deps;
    const { silent, voters, isWaiting, reporters } = this.#reports;
    const lossEvidence = (this.#isRegisteredVoter ? undefined : memory.lossEvidence) ?? this.#reports.lossEvidence;
    if (isLearning(this.config, this.voterId))
      return this.#enterPhase('learning', memory.lossEvidence ?? 'the node restarted before recovery had finished');
    if (lossEvidence !== undefined) return this.#replaceWalId(lossEvidence);
    if ((this.config.logs[context.self.node] ?? this.#walId) !== this.#walId)
      return this.#replaceWalId('the cluster has a different write-ahead log registered for the node');
    if (!this.#membership.hasKeys && reporters.length > 0) return this.#enterPhase('catching up');
    if (isWaiting) return;
    if (silent.length > 0) {
      if (ring.hasMajorities(this.voterId.node, voters))
        return this.#replaceWalId(`${silent.join(', ')} did not respond to verify the node's write-ahead log`);
      if (!this.#isDiskTrusted) return;
      context.log.warn({ silent }, 'Some peers did not respond to verify the write-ahead log; trusting the local disk');
    }
    this.#enterPhase('catching up');
  }

  /**
   * Fetches missing records from the next available peer. A node that is recovering from data loss (`isReplacement`)
   * fetches only from voters.
   */
  #learn(isReplacement: boolean): void {
    const { context, learner, ring } = this.#deps;
    const { silent, voters, isWaiting, reporters } = this.#reports;
    const isMissed = silent.some((peer) => !this.#syncedPeers.has(peer));
    if (!isReplacement && isMissed && this.#membership.hasKeys && (isWaiting || !this.#isDiskTrusted)) return;
    const votingPeers = (isReplacement ? voters : reporters).filter((peer) => context.links.isUp(peer));
    if (isReplacement && ring.hasMajorities(this.voterId.node, [...this.#syncedPeers]))
      return this.#requestVoterReplacement(true);
    const next = this.#roundRobin.next(votingPeers.filter((peer) => !this.#syncedPeers.has(peer)));
    if (next === undefined) return isReplacement ? undefined : this.#becomeVoter();
    this.#isBusy = true;
    const phase = this.#phase;
    const isSelected = (arc: Arc): boolean => isVoterOrLeaving(arc, next) && this.#membership.mustCatchUpOn(arc);
    this.#progress = new SyncProgress();
    const task = { peer: next, isSelected, progress: this.#progress };
    learner[isReplacement ? 'settle' : 'catchUp'](task, (isComplete) => {
      this.#isBusy = false;
      if (this.#stopped || this.#phase !== phase || !isComplete) return;
      this.#syncedPeers.add(next);
      this.#advance();
    });
  }

  #becomeVoter(): void {
    const { context, ring, onVote, onMembershipChange } = this.#deps;
    this.#isBusy = true;
    context.replica.writeMetadata(membersEntry({ nodes: ring.nodes, replicas: ring.replicas }));
    context.replica.writeMetadata(dataLossEntry(undefined));
    this.#membership.write();
    context.replica.whenWritten(() => {
      this.#isBusy = false;
      if (this.#stopped) return;
      this.#enterPhase('voting');
      onVote();
      onMembershipChange();
      this.#poll();
    });
  }

  /** Switches to a new WAL ID, which invalidates promises made under the old one (docs/protocol.md rule 2c). */
  #replaceWalId(lossEvidence: string): void {
    const { context } = this.#deps;
    this.#walId = context.random.hex64();
    this.#isBusy = true;
    context.log.warn(
      { doubt: lossEvidence },
      'This node may have lost data; it will recover from its peers before it votes',
    );
    context.replica.writeMetadata(walIdEntry(this.#walId));
    context.replica.writeMetadata(dataLossEntry(lossEvidence));
    context.replica.whenWritten(() => {
      this.#isBusy = false;
      this.#enterPhase('in doubt', lossEvidence);
      this.#poll();
    });
  }

  #requestVoterReplacement(hasSynced: boolean): void {
    const { context } = this.#deps;
    const voter = this.#roundRobin.next(this.#reports.voters.filter((peer) => context.links.isUp(peer)));
    if (voter === undefined) return;
    this.#isBusy = true;
    this.#hasSynced = hasSynced;
    requestFromPeer(context, voter, { kind: 'exchange', voterId: this.voterId, hasSynced }, 'membership', (reply) => {
      this.#isBusy = false;
      if (reply === undefined || this.#stopped) return;
      this.adopt(reply.config, () => {
        if (this.#phase === 'in doubt' && isLearning(this.config, this.voterId))
          this.#enterPhase('learning', this.#lossEvidence);
        else if (this.#phase === 'learning' && this.#isRegisteredVoter && !this.#isBusy) this.#becomeVoter();
      });
    });
  }

  #enterPhase(phase: MemberPhase, lossEvidence = ''): void {
    // A new node stores its zones before its first record, because records without zones mean a hash ring (rule 23a).
    if (phase === 'catching up' && this.#deps.ring.zones !== undefined) this.#membership.write();
    this.#phase = phase;
    this.#lossEvidence = lossEvidence;
    this.#syncedPeers.clear();
    this.#reports.statusChanged();
    this.#deps.context.log.info({ phase, epoch: this.config.epoch }, `This node is ${phase}`);
  }

  /** Whether the WAL must still be checked against the peers' reports. Nothing may be appended until then. */
  #needsWalCheck(config: MembershipConfig): boolean {
    if (this.#phase === 'asking') return true;
    // If the cluster lists this node as recovered but this process did not do the recovery, the disk may be an outdated
    // copy that lacks later votes.
    return this.#phase === 'learning' && !this.#hasSynced && isRecoveredVoter(config, this.voterId);
  }

  /** Adopts a membership configuration. Calls `done` once that or a newer one is in effect. */
  adopt(config: MembershipConfig, done: () => void = () => undefined): void {
    this.#membership.adopt(config, !this.#needsWalCheck(config), (isNew) => {
      if (isNew) {
        this.#reports.begin();
        this.#poll();
        this.#deps.onMembershipChange();
        if (this.votes && this.#membership.isLost)
          this.#deps.onDataLoss("a removal revoked this node's vote, or an operator declared its data lost");
      }
      done();
    });
  }
}
