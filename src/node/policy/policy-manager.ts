/**
 * Holds this node's PACELC policy and changes it online (docs/protocol.md rule 19).
 *
 * A weaker policy takes effect immediately, and disconnected nodes receive it when they reconnect. A stronger policy
 * needs a barrier: every node persists it, rejects frames of the old epoch, drops its hints and repairs every key whose
 * replicas differ. Only then is the policy `settled`, and receipts may claim its guarantees.
 */
import { needsBarrier, type Policy, type PolicyState } from '../../core/policy.js';
import type { Ring } from '../../core/placement/ring.js';
import { epochAfter, type RepairReply } from '../../core/repair/repair-message.js';
import type { PolicyStep } from '../../ports/admin.js';
import type { Timer } from '../../ports/clock.js';
import { requestFromPeer } from '../requests/peer-request.js';
import type { AntiEntropy, RunningComparison } from '../repair/anti-entropy.js';
import type { HintedHandoff } from '../repair/hinted-handoff.js';
import { policyEntry } from '../replica/persistent-metadata.js';
import { POLICY_POLL_MS, PolicyChange } from './policy-change.js';
import type { PolicyContext } from './context.js';

interface PolicyManagerDeps {
  readonly context: PolicyContext;
  readonly ring: Ring;
  readonly policyState: PolicyState;
  readonly hints: HintedHandoff;
  readonly antiEntropy: AntiEntropy;
  /** Called when this node's policy state changes. */
  readonly onPolicyState: (policyState: PolicyState) => void;
}

/** How often a node asks its peers whether a change to a stronger policy has completed. */
const BARRIER_POLL_MS = 1_000;

interface Barrier {
  readonly epoch: number;
  readonly waiting: string[];
  current: RunningComparison | undefined;
  done: boolean;
  keys: number;
}

export class PolicyManager {
  readonly #deps: PolicyManagerDeps;
  #state: PolicyState;
  /** When an epoch mismatch last triggered a policy exchange with each peer. */
  readonly #lastExchangeAtMs = new Map<string, number>();
  #barrier: Barrier | undefined;
  #change: PolicyChange | undefined;
  #timer: Timer | undefined;
  #isStarted = false;

  constructor(deps: PolicyManagerDeps) {
    this.#deps = deps;
    this.#state = deps.policyState;
  }

  /**
   * Called when the node becomes a voter. Persists any policy received during startup, when nothing could be written
   * because peers were still verifying this node's WAL (docs/protocol.md rule 2b).
   */
  start(): void {
    this.#isStarted = true;
    if (this.#state === this.#deps.policyState) this.#askWhileUnsettled();
    else this.#write();
  }

  stop(): void {
    this.#timer?.cancel();
  }

  get policyState(): PolicyState {
    return this.#state;
  }

  get #peers(): string[] {
    const { ring, context } = this.#deps;
    return ring.othersThan(context.self.node);
  }

  /** This node's progress, 0 to 1, in the replica repair that must finish before a stronger policy takes effect. */
  get settlingProgress(): number {
    if (this.#state.settled) return 1;
    const barrier = this.#barrier;
    return barrier?.epoch === this.#state.epoch ? this.#progressPermille(barrier) / 1_000 : 0;
  }

  /** Adopts a peer's policy state if it is newer. `answer` receives the local state once that is durable. */
  adopt(policyState: PolicyState, answer: (policyState: PolicyState) => void = ignore): void {
    const isNewer = policyState.epoch > this.#state.epoch;
    const isSettled = policyState.epoch === this.#state.epoch && policyState.settled && !this.#state.settled;
    if (isNewer || isSettled) this.#adopt(policyState);
    const held = this.#state;
    this.#deps.context.replica.whenWritten(() => {
      answer(held);
    });
  }

  /** Starts a rate-limited policy exchange with a peer whose frame had a different epoch. */
  onEpochMismatch(peer: string): void {
    const nowMs = this.#deps.context.clock.monotonicMs();
    if (nowMs - (this.#lastExchangeAtMs.get(peer) ?? -Infinity) < POLICY_POLL_MS) return;
    this.#lastExchangeAtMs.set(peer, nowMs);
    this.exchange(peer);
  }

  /** Exchanges policy states with a peer, so that both nodes have the newer one. */
  exchange(peer: string): void {
    requestFromPeer(this.#deps.context, peer, { kind: 'policy', policyState: this.#state }, 'policy', (reply) => {
      if (reply !== undefined) this.adopt(reply.policyState);
    });
  }

  /** Starts or resumes a policy change. Calls `report` repeatedly until the phase is `done` or `refused`. */
  change(policy: Policy, report: (step: PolicyStep) => void): void {
    const { ring, context } = this.#deps;
    const peers = this.#peers;
    const isResumed = policy === this.#state.policy;
    const unreachable = peers.filter((peer) => !context.links.reachable(peer));
    if (isResumed && this.#state.settled) {
      report({ ...this.#buildFinalReport('done'), waitingFor: unreachable });
      return;
    }
    if (isResumed && this.#change?.isRunning === true) {
      this.#change.follow(report);
      return;
    }
    if (ring.isMoving) {
      const reason = 'a rebalance is in progress. Retry when it has finished (see npx fulcrum members)';
      return report({ ...this.#buildFinalReport('refused'), reason });
    }
    const hasBarrier = isResumed || needsBarrier(this.#state, policy);
    if (hasBarrier && unreachable.length > 0) {
      report({
        ...this.#buildFinalReport('refused'),
        waitingFor: unreachable,
        reason: needsAllNodesMessage(policy, unreachable),
      });
      return;
    }
    const epoch = isResumed ? this.#state.epoch : epochAfter(this.#state.epoch, context.self.node, peers);
    this.#adopt({ epoch, policy, settled: !hasBarrier });
    this.#change = new PolicyChange(this.#deps, this, report);
    this.#change.start();
  }

  /**
   * Starts the replica repair that must finish before the stronger policy of this epoch takes effect, unless it has
   * already started. Returns the repair's progress.
   */
  barrier(epoch: number): RepairReply {
    if (epoch !== this.#state.epoch)
      return {
        kind: 'declined',
        reason: `the request is for policy epoch ${epoch}, but this node is at epoch ${this.#state.epoch}`,
      };
    if (this.#barrier?.epoch !== epoch) this.#beginBarrier(epoch);
    const barrier = this.#barrier!;
    return { kind: 'barrier', done: barrier.done, permille: this.#progressPermille(barrier), keys: barrier.keys };
  }

  /** Puts the stronger policy's guarantees into effect. Called after all nodes have repaired their differing keys. */
  settle(): void {
    this.#adopt({ ...this.#state, settled: true });
  }

  #progressPermille({ done, waiting, current }: Barrier): number {
    const { length } = this.#peers;
    const passed = length - waiting.length - (current === undefined ? 0 : 1 - current.progress);
    return done || length === 0 ? 1_000 : Math.floor((passed / length) * 999);
  }

  #beginBarrier(epoch: number): void {
    const { hints } = this.#deps;
    const peers = this.#peers;
    this.#barrier = { epoch, waiting: [...peers], current: undefined, done: false, keys: 0 };
    // Hints are safe to drop: all replicas are reachable, and at least one of them has each hinted write.
    for (const peer of peers) hints.forget(peer);
    this.#compareNext(this.#barrier);
  }

  #compareNext(barrier: Barrier): void {
    if (barrier !== this.#barrier) return;
    const peer = barrier.waiting.shift();
    barrier.current = undefined;
    if (peer === undefined) {
      barrier.done = true;
      return;
    }
    barrier.current = this.#deps.antiEntropy.settleAll(peer, (isComplete, keys) => {
      barrier.keys += keys;
      barrier.current = undefined;
      if (!isComplete) barrier.waiting.push(peer);
      this.#deps.context.clock.setTimer(isComplete ? 0 : POLICY_POLL_MS, () => {
        this.#compareNext(barrier);
      });
    });
  }

  /**
   * Switches this node to a new policy. Replies stop claiming the old policy's guarantees immediately, and claim the
   * new ones only once the switch is durable.
   */
  #adopt(policyState: PolicyState): void {
    const { context, onPolicyState } = this.#deps;
    this.#state = policyState;
    context.shapes.use(policyState.policy, false);
    onPolicyState(policyState);
    context.log.info({ ...policyState }, 'the policy of this node has changed');
    if (this.#isStarted) this.#write();
  }

  #write(): void {
    const { replica, shapes } = this.#deps.context;
    const policyState = this.#state;
    replica.writeMetadata(policyEntry(policyState));
    replica.whenWritten(() => {
      if (this.#state === policyState) shapes.use(policyState.policy, policyState.settled);
    });
    this.#askWhileUnsettled();
  }

  /** Polls peers until the policy change is complete, in case the message announcing its completion was lost. */
  #askWhileUnsettled(): void {
    this.#timer?.cancel();
    if (this.#state.settled) return;
    this.#timer = this.#deps.context.clock.setTimer(BARRIER_POLL_MS, () => {
      for (const peer of this.#peers) this.exchange(peer);
      this.#askWhileUnsettled();
    });
  }

  #buildFinalReport(phase: 'done' | 'refused'): PolicyStep {
    const { policy, epoch } = this.#state;
    const settledShare = phase === 'done' ? 1 : 0;
    return { phase, policy, policyEpoch: epoch, waitingFor: [], settledShare, keys: 0, reason: '' };
  }
}

function needsAllNodesMessage(policy: Policy, unreachable: readonly string[]): string {
  const who = unreachable.join(', ');
  return `changing to the stronger policy ${policy} needs every node, and ${who} cannot be reached. Nothing was changed. Restart the missing nodes or wait for the network to recover`;
}

function ignore(): void {
  // The caller needs no reply.
}
