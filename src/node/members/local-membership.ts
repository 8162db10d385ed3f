/**
 * This node's durable copy of the membership configuration: which nodes vote and which store each key. A configuration
 * with a higher epoch replaces the current one (docs/protocol.md rule 18a).
 */
import { failInvariant, type OnFatal } from '../../core/invariants.js';
import {
  hasStaleLearnerEntry,
  lostNodesIn,
  type VoterId,
  type MembershipConfig,
} from '../../core/members/membership-config.js';
import { isVoterOrLeaving, isArcStoredOn, type Arc, type Ring } from '../../core/placement/ring.js';
import type { PeerWalPositions } from '../peers/peer-wal-positions.js';
import { membershipConfigEntry } from '../replica/persistent-metadata.js';
import type { MembershipContext } from './context.js';

export interface LocalMembershipDeps {
  readonly context: MembershipContext;
  readonly ring: Ring;
  readonly heard: PeerWalPositions;
  /** Called when the current or planned placement of keys changes. */
  readonly onLayout: () => void;
  readonly onFatal: OnFatal;
}

export class LocalMembership {
  readonly #deps: LocalMembershipDeps;
  /** The configuration in effect. Its epoch never decreases (`epoch-never-decreases`). */
  #config: MembershipConfig;
  /** The newest configuration received. It takes effect once it is durable. */
  #newest: MembershipConfig;
  /** The epoch last queued for the disk. It never decreases (`epoch-never-decreases`). */
  #writtenEpoch: number;
  /**
   * The latest membership epoch that is on disk. Once the node may write to its WAL, an epoch must be on disk before it
   * takes effect (`epoch-is-durable-before-use`).
   */
  #durableEpoch: number;

  constructor(deps: LocalMembershipDeps, config: MembershipConfig) {
    this.#deps = deps;
    this.#config = config;
    this.#newest = config;
    this.#writtenEpoch = config.epoch;
    this.#durableEpoch = config.epoch;
  }

  get now(): MembershipConfig {
    return this.#config;
  }

  /** Whether this node has been removed from the cluster. */
  get isRemoved(): boolean {
    const { layout } = this.#config;
    return layout !== null && layout.addresses[this.#deps.context.self.node] === undefined;
  }

  /** Whether an operator has declared this node's data lost. */
  get isLost(): boolean {
    return lostNodesIn(this.#config).includes(this.#deps.context.self.node);
  }

  /** Whether this node is a replica of any range. A joining node is not, so no quorum has depended on it yet. */
  get hasKeys(): boolean {
    const { ring, context } = this.#deps;
    return ring.replicaSets.some((replicas) => replicas.includes(context.self.node));
  }

  /**
   * Whether this node must catch up on the key range before it votes. A range that it is gaining can be left to the
   * rebalancer during the bulk copy, but not in the final step, which the node may have reported complete before it
   * restarted.
   */
  mustCatchUpOn(arc: Arc): boolean {
    const { node } = this.#deps.context.self;
    const isCopied = this.#config.learner === null && this.#deps.ring.isCopying;
    return isCopied ? isVoterOrLeaving(arc, node) : isArcStoredOn(arc, node);
  }

  /** Whether the configuration wrongly lists this voter as a learner, because of a request sent before a restart. */
  isWronglyLearner(voterId: VoterId): boolean {
    return hasStaleLearnerEntry(this.#config, voterId);
  }

  mayVote(peer: string): boolean {
    return this.#config.learner?.node !== peer && this.#deps.context.links.lossEvidence(peer) === undefined;
  }

  /**
   * Adopts a configuration if it is newer than the current one.
   * @param isWritten - False skips persisting it, for use while the node may not yet write to its WAL.
   * @param done - Called once this or a newer configuration is in effect, with whether this one was new.
   */
  adopt(config: MembershipConfig, isWritten: boolean, done: (isNew: boolean) => void): void {
    const { context, heard } = this.#deps;
    const use = (): void => {
      const isNew = config.epoch > this.#config.epoch;
      if (isNew) this.#applyConfig(config, isWritten);
      done(isNew);
    };
    if (config.epoch > this.#newest.epoch) {
      this.#newest = config;
      heard.expect(this.#peerWalIdsIn(config));
    }
    if (!isWritten || config.epoch <= this.#config.epoch) return use();
    this.write();
    context.replica.whenWritten(use);
  }

  /**
   * Persists the newest membership configuration received, not the one in effect, so that an older configuration never
   * overwrites a newer one on disk.
   */
  write(): void {
    const { context, onFatal } = this.#deps;
    const { epoch } = this.#newest;
    if (epoch < this.#writtenEpoch)
      failInvariant(onFatal, 'epoch-never-decreases', { epoch, written: this.#writtenEpoch });
    this.#writtenEpoch = epoch;
    context.replica.writeMetadata(membershipConfigEntry(this.#newest));
    context.replica.whenWritten(() => void (this.#durableEpoch = epoch));
  }

  #applyConfig(config: MembershipConfig, isWritten: boolean): void {
    const { context, ring, heard, onLayout, onFatal } = this.#deps;
    const { epoch, layout } = config;
    if (epoch < this.#config.epoch)
      failInvariant(onFatal, 'epoch-never-decreases', { epoch, inEffect: this.#config.epoch });
    if (isWritten && epoch > this.#durableEpoch)
      failInvariant(onFatal, 'epoch-is-durable-before-use', { epoch, durable: this.#durableEpoch });
    const lost = lostNodesIn(config);
    const lostBefore = lostNodesIn(this.#config);
    const given = lost.filter((node) => !lostBefore.includes(node));
    const isMoved = JSON.stringify(layout) !== JSON.stringify(this.#config.layout);
    const isOther = isMoved || lost.join() !== lostBefore.join();
    const firstNew = this.#config.epoch + 1;
    this.#config = config;
    if (given.length > 0)
      context.log.warn(
        { lost: given },
        'A removal has revoked the votes of these nodes, or an operator has declared their data lost',
      );
    if (isOther) ring.setMembership({ nodes: ring.nodes, replicas: ring.replicas, ...layout, lost });
    if (isMoved && layout !== null) context.links.setPeers(layout.addresses);
    context.links.newEpoch();
    for (const [peer, log] of this.#peerWalIdsIn(config)) heard.replaced(peer, log, firstNew);
    for (const peer of this.#peersIn(config)) if (!this.mayVote(peer)) context.links.votes(peer, false);
    if (isOther) onLayout();
  }

  /**
   * Returns the IDs of all other members. Nodes still waiting to join the hash ring are included, because they too must
   * be checked for data loss.
   */
  #peersIn({ layout }: MembershipConfig): string[] {
    const { context, ring } = this.#deps;
    return (layout === null ? ring.members : Object.keys(layout.addresses)).filter(
      (node) => node !== context.self.node,
    );
  }

  /** Returns the WAL ID of each peer whose original WAL has been or is being replaced. */
  #peerWalIdsIn(config: MembershipConfig): Map<string, string> {
    const logs = new Map<string, string>();
    for (const peer of this.#peersIn(config)) {
      const log = config.learner?.node === peer ? config.learner.log : config.logs[peer];
      if (log !== undefined) logs.set(peer, log);
    }
    return logs;
  }
}
