/**
 * Creates, starts and stops a node's background tasks: anti-entropy, hinted handoff, expiry, tombstone collection, the
 * conflict ledger, policy changes, the scrub and the repair of damaged records.
 */
import { isDamaged } from '../core/register/damaged-record.js';
import type { Ballot } from '../core/register/ballot.js';
import type { AcceptMessage } from '../core/register/peer-message.js';
import type { ReplicaRecord } from '../core/register/register.js';
import type { NodeState, PeerStats } from '../core/live/node-stats.js';
import type { PolicyState } from '../core/policy.js';
import type { MemberRequest, RepairReply, RepairRequest } from '../core/repair/repair-message.js';
import type { MerkleRequest } from '../core/repair/merkle-forest.js';
import type { Ring } from '../core/placement/ring.js';
import { RepairWatermarks } from '../core/repair/repair-watermarks.js';
import type { Operation } from '../core/register/operation.js';
import type { StoredHint } from '../core/repair/hints.js';
import type { State } from '../core/register/state.js';
import type { ConflictsCallback } from '../ports/admin.js';
import type { Kv } from '../ports/kv.js';
import type { MetadataCodec } from '../ports/codecs.js';
import type { Store, SummaryChange } from '../ports/store.js';
import { AntiEntropy } from './repair/anti-entropy.js';
import type { RecentWritesReport } from './live/counterfactual-sampler.js';
import { DamageRepair } from './repair/damage-repair.js';
import { Scrubber } from './repair/scrubber.js';
import { answerStream } from './repair/range-stream-source.js';
import { answerRecent } from './repair/recent-listing.js';
import { TransferThrottle, type TransferLimits } from './repair/transfer-throttle.js';
import { HintedHandoff } from './repair/hinted-handoff.js';
import { requestFromPeer } from './requests/peer-request.js';
import { ExpirySweeper } from './repair/expiry-sweeper.js';
import { KeyRepair } from './repair/key-repair.js';
import { LocalConflictLedger } from './repair/conflict-ledger.js';
import { watermarksEntry, type PersistentMetadata } from './replica/persistent-metadata.js';
import { PolicyManager } from './policy/policy-manager.js';
import type { RecordChange, RecordStep, RecordWatcher } from './replica/record-watcher.js';
import type { HintSender } from './writes/lww-call.js';
import type { CoordinatorContext } from './requests/coordinator-context.js';
import { TombstoneCollector } from './repair/tombstone-collector.js';
import { MerkleIndex } from './repair/merkle-index.js';

interface BackgroundDeps {
  readonly context: CoordinatorContext;
  readonly ring: Ring;
  readonly store: Store;
  readonly codec: MetadataCodec;
  readonly memory: PersistentMetadata;
  /** The fraction of the leaf index cache and the hint index to use. */
  readonly memoryScale?: number | undefined;
  /** Minimum age of a tombstone before it may be purged. */
  readonly graceMs: number;
  /** Returns the recent writes of a key that this node acknowledged. */
  readonly acknowledgedOf: (key: string) => RecentWritesReport;
  /** Returns the number of client requests served so far, as coordinator or replica. */
  readonly calls: () => number;
  readonly transferLimits?: TransferLimits | undefined;
  readonly scrubPeriodMs?: number | undefined;
  readonly onStoreDamage?: ((what: string, cause?: unknown) => void) | undefined;
  /** Called when the policy changes, and when the guarantees of a stronger policy take effect. */
  readonly onPolicyState: (policyState: PolicyState) => void;
  /** Called if the store cannot be read. */
  readonly onFatal: (error: Error) => void;
  /** Executes a read or write that the node itself issues. */
  readonly execute: Kv['execute'];
}

export class BackgroundTasks implements RecordWatcher, HintSender {
  readonly #deps: BackgroundDeps;
  readonly #watermarks: RepairWatermarks;
  readonly throttle: TransferThrottle;
  readonly trees: MerkleIndex;
  readonly #hints: HintedHandoff;
  readonly #ledger: LocalConflictLedger;
  readonly #collector: TombstoneCollector;
  readonly #sweeper: ExpirySweeper;
  readonly keyRepair: KeyRepair;
  readonly #antiEntropy: AntiEntropy;
  readonly policy: PolicyManager;
  readonly damage: DamageRepair;
  readonly scrubber: Scrubber;
  /** The tasks, in the order in which they are started and stopped. */
  readonly #tasks: readonly { start(): void; stop(): void }[];

  constructor(deps: BackgroundDeps) {
    const { context, ring, store, codec, memory, onPolicyState } = deps;
    this.#deps = deps;
    this.#watermarks = new RepairWatermarks(memory.watermarks);
    // Building the Merkle trees is urgent, because a restarted peer needs them to catch up.
    const isUrgent = (): boolean => !ring.isCopying || !this.trees.forest.isComplete;
    this.throttle = new TransferThrottle(context.clock, deps.calls, isUrgent, deps.transferLimits);
    this.trees = new MerkleIndex({ ...deps, throttle: this.throttle });
    this.keyRepair = new KeyRepair(context, ring);
    const onOwnHint = (hint: StoredHint): void => context.backlog.restore(hint);
    this.#hints = new HintedHandoff({ ...deps, keyRepair: this.keyRepair, onOwnHint });
    this.#ledger = new LocalConflictLedger({ context, store, codec });
    this.#collector = new TombstoneCollector({ ...deps, aheadKeys: () => this.trees.aheadKeys() });
    this.#sweeper = new ExpirySweeper({ context, ring, store, execute: deps.execute });
    const [trees, marks, keyRepair, hints] = [this.trees, this.#watermarks, this.keyRepair, this.#hints];
    this.#antiEntropy = new AntiEntropy({ context, trees, keyRepair, ring, watermarks: marks });
    const antiEntropy = this.#antiEntropy;
    this.policy = new PolicyManager({
      context,
      ring,
      policyState: memory.policyState,
      hints,
      antiEntropy,
      onPolicyState,
    });
    const repair = new DamageRepair({
      context,
      store,
      keyRepair,
      onFound: () => this.scrubber.damageFound(),
      onRepaired: (key) => this.scrubber.repaired(key),
    });
    this.damage = repair;
    const scrubber = new Scrubber({
      context,
      store,
      repair,
      records: () => trees.records,
      periodMs: deps.scrubPeriodMs,
      onStoreDamage: deps.onStoreDamage,
    });
    this.scrubber = scrubber;
    this.#tasks = [this.#sweeper, antiEntropy, hints, this.#ledger, this.#collector, this.policy, repair, scrubber];
  }

  /** Starts the tasks. Called when this node becomes a voter. */
  start(): void {
    for (const work of this.#tasks) work.start();
    this.trees.onVoting();
  }

  stop(): void {
    this.throttle.stop();
    this.trees.stop();
    for (const work of this.#tasks) work.stop();
  }

  /** Called synchronously on each record change, so that derived metadata is committed with the record. */
  changed(change: RecordChange): void {
    const { ring, context } = this.#deps;
    const { key, before, after } = change;
    if (before.accepted !== after.accepted && (context.shapes.hasLwwWrites || !context.backlog.replaced(change)))
      this.#ledger.changed(change, this.#watermarks.until(ring.replicasOf(key), context.self.node));
    if (isDamaged(before)) this.damage.changed(change);
    this.trees.trackAhead(key, after);
    this.ownerWriteApplied(change);
  }

  dropped(key: string, operation: Operation): void {
    this.#ledger.dropped(key, operation);
  }

  ownerWriteApplied(step: RecordStep): void {
    const { context } = this.#deps;
    const { before, after, from } = step;
    this.trees.changed(step);
    this.#collector.changed(step);
    this.#sweeper.changed(step);
    if (before.accepted === after.accepted) return;
    context.intents.changed(step);
    if (this.#watermarks.accepted(after.accepted.time, from === context.self.node ? null : from))
      context.replica.writeMetadata(watermarksEntry(this.#watermarks));
  }

  damaged(key: string): void {
    this.damage.found(key);
  }

  fetchCopy(key: string, done: () => void): void {
    this.damage.fetchCopy(key, () => done());
  }

  summarize(): SummaryChange | undefined {
    return this.trees.summarize();
  }

  /** Called when a last-writer-wins write arrives that is older than the local record. */
  late(message: AcceptMessage, record: ReplicaRecord): void {
    this.#ledger.late(message, record);
  }

  reordered(message: AcceptMessage): void {
    this.#ledger.reordered(message);
  }

  /** Called when a peer becomes both connected and a voter. */
  linkUp(peer: string): void {
    this.policy.exchange(peer);
    this.#hints.drain(peer);
    this.damage.retry();
  }

  contactBegan(peer: string): void {
    this.#antiEntropy.catchUpWith(peer);
  }

  /** Called when a message from a peer carries a policy or membership epoch that differs from this node's. */
  otherEpoch(peer: string): void {
    this.policy.onEpochMismatch(peer);
  }

  /** Handles a peer's background request. */
  answer(request: Exclude<RepairRequest, MemberRequest>, done: (reply: RepairReply) => void): void {
    switch (request.kind) {
      case 'settle':
        this.keyRepair.settle(request.key, request, (settled) => {
          done({ kind: 'settled', settled });
        });
        return;
      case 'roots':
      case 'children':
        this.#answerMerkleRequest(request, done);
        return;
      case 'leaves':
        this.trees.keysOf(request.group, request.leaves, (keys) => {
          done({ kind: 'keys', keys });
        });
        return;
      case 'recent':
        answerRecent(this.trees, request, done);
        return;
      case 'stream':
        answerStream({ ...this.#deps, trees: this.trees }, request, done);
        return;
      case 'policy':
        this.policy.adopt(request.policyState, (policyState) => {
          done({ kind: 'policy', policyState });
        });
        return;
      case 'acknowledged':
        done({ kind: 'acknowledged', ...this.#deps.acknowledgedOf(request.key) });
        return;
      case 'barrier':
        done(this.policy.barrier(request.epoch));
        return;
      case 'hint':
        this.#hints.keep(request.target, request.key, request.ballot, request.state, (kept) => {
          done({ kind: 'hinted', kept });
        });
        return;
      case 'collect':
        this.#collector.purge(request.key, request.accepted, request.before, (removed) => {
          done({ kind: 'collected', removed });
        });
    }
  }

  /** Returns the fallback nodes for hinted handoff: the next reachable nodes on the ring after the key's replicas. */
  fallbacks(key: string, count: number): string[] {
    const { ring, context } = this.#deps;
    return ring.fallbacks(key, (node) => context.links.reachable(node), count);
  }

  hint(
    fallback: string,
    target: string,
    key: string,
    ballot: Ballot,
    state: State,
    done: (kept: boolean) => void,
  ): void {
    requestFromPeer(this.#deps.context, fallback, { kind: 'hint', target, key, ballot, state }, 'hinted', (reply) => {
      done(reply?.kept === true);
    });
  }

  /** Purges a tombstone immediately if all replicas agree. Tests use it to check that deleted keys stay deleted. */
  collect(key: string, done: (collected: boolean) => void): void {
    this.#collector.collect(key, done);
  }

  conflicts(after: string, limit: number, done: ConflictsCallback): void {
    this.#ledger.list(after, limit, done);
  }

  /** Returns the hinted handoff and anti-entropy statistics for a peer. */
  peerStats(peer: string): Pick<PeerStats, 'hints' | 'hintBytes' | 'comparedAtMs'> {
    return { ...this.#hints.keptFor(peer), comparedAtMs: this.#antiEntropy.comparedAtMs(peer) };
  }

  /**
   * Returns policy and repair statistics. `learnt` is the number of records fetched during catch-up, which is added to
   * the repair counts.
   */
  state(learnt: number): Pick<NodeState, 'policyState' | 'repair'> {
    const { policyState, settlingProgress } = this.policy;
    const repaired = this.#antiEntropy.stats();
    return {
      policyState: { ...policyState, settlingProgress },
      repair: {
        ...repaired,
        pulled: repaired.pulled + learnt,
        mended: repaired.mended + learnt,
        hintsDelivered: this.#hints.delivered,
        hintsExpired: this.#hints.expired,
        conflicts: this.#ledger.recorded,
        // An entry can be removed before the ledger has counted it.
        conflictsKept: Math.max(0, this.#ledger.kept),
        tombstonesCollected: this.#collector.collected,
      },
    };
  }

  /** Number of expired values that the sweeper has replaced with tombstones. */
  get expiredSwept(): number {
    return this.#sweeper.swept;
  }

  #answerMerkleRequest(request: MerkleRequest, done: (reply: RepairReply) => void): void {
    const digests = this.trees.forest.answer(request);
    if (digests === undefined)
      done({
        kind: 'declined',
        reason: 'this node does not have the requested Merkle trees, or is still building them',
      });
    else done({ kind: 'digests', digests });
  }
}
