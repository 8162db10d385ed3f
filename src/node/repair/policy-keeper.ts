/**
 * Holds this node's PACELC policy and changes it online (docs/protocol.md rule 19).
 *
 * A weaker policy takes effect immediately, and disconnected nodes receive it when they reconnect. A stronger policy
 * needs a barrier: every node persists it, rejects frames of the old epoch, drops its hints and repairs every key whose
 * replicas differ. Only then is the policy `settled`, and receipts may claim its guarantees.
 */
import { needsBarrier, type Policy, type PolicyStand } from '../../core/policy.js';
import type { Ring } from '../../core/ring.js';
import { epochAfter, type RepairReply } from '../../core/repair/repair-message.js';
import type { PolicyStep } from '../../ports/admin.js';
import type { Timer } from '../../ports/clock.js';
import { askPeer } from './ask-once.js';
import type { AntiEntropy, Settling } from './anti-entropy.js';
import type { HintKeeper } from './hint-keeper.js';
import { standNote } from '../replica/node-memory.js';
import { ASK_AGAIN_MS, PolicyChange } from './policy-change.js';
import type { Tools } from '../requests/tools.js';

interface PolicyKeeperParts {
  readonly tools: Tools;
  readonly ring: Ring;
  readonly stand: PolicyStand;
  readonly hints: HintKeeper;
  readonly antiEntropy: AntiEntropy;
  /** Called when this node's policy state changes. */
  readonly onStand: (stand: PolicyStand) => void;
}

/** How often a node polls its peers to find out whether the barrier is complete. */
const UNSETTLED_ASK_MS = 1_000;

interface Barrier {
  readonly epoch: number;
  readonly waiting: string[];
  current: Settling | undefined;
  done: boolean;
  keys: number;
}

export class PolicyKeeper {
  readonly #parts: PolicyKeeperParts;
  #stand: PolicyStand;
  /** When an epoch mismatch last triggered a policy exchange with each peer. */
  readonly #metAtMs = new Map<string, number>();
  #barrier: Barrier | undefined;
  #change: PolicyChange | undefined;
  #timer: Timer | undefined;
  #isStarted = false;

  constructor(parts: PolicyKeeperParts) {
    this.#parts = parts;
    this.#stand = parts.stand;
  }

  /**
   * Called when the node becomes a voter. Persists any policy received during startup, when the WAL had to stay
   * unchanged (docs/protocol.md rule 2b).
   */
  start(): void {
    this.#isStarted = true;
    if (this.#stand === this.#parts.stand) this.#askWhileUnsettled();
    else this.#write();
  }

  stop(): void {
    this.#timer?.cancel();
  }

  get stand(): PolicyStand {
    return this.#stand;
  }

  get #peers(): string[] {
    const { ring, tools } = this.#parts;
    return ring.othersThan(tools.self.node);
  }

  /** This node's progress through the barrier for a stronger policy, 0 to 1. */
  get settlingProgress(): number {
    if (this.#stand.settled) return 1;
    const barrier = this.#barrier;
    return barrier?.epoch === this.#stand.epoch ? this.#permille(barrier) / 1_000 : 0;
  }

  /** Adopts a peer's policy state if it is newer. `answer` receives the local state once that is durable. */
  hear(stand: PolicyStand, answer: (stand: PolicyStand) => void = ignore): void {
    const isNewer = stand.epoch > this.#stand.epoch;
    const isSettled = stand.epoch === this.#stand.epoch && stand.settled && !this.#stand.settled;
    if (isNewer || isSettled) this.#adopt(stand);
    const held = this.#stand;
    this.#parts.tools.replica.whenWritten(() => {
      answer(held);
    });
  }

  /** Starts a rate-limited policy exchange with a peer whose frame had a different epoch. */
  meet(peer: string): void {
    const nowMs = this.#parts.tools.clock.monotonicMs();
    if (nowMs - (this.#metAtMs.get(peer) ?? -Infinity) < ASK_AGAIN_MS) return;
    this.#metAtMs.set(peer, nowMs);
    this.exchange(peer);
  }

  /** Exchanges policy states with a peer, so that both nodes have the newer one. */
  exchange(peer: string): void {
    askPeer(this.#parts.tools, peer, { kind: 'policy', stand: this.#stand }, 'policy', (reply) => {
      if (reply !== undefined) this.hear(reply.stand);
    });
  }

  /** Starts or resumes a policy change. Calls `report` repeatedly until the phase is `done` or `refused`. */
  change(policy: Policy, report: (step: PolicyStep) => void): void {
    const { ring, tools } = this.#parts;
    const peers = this.#peers;
    const isResumed = policy === this.#stand.policy;
    if (isResumed && this.#stand.settled) {
      report(this.#ended('done'));
      return;
    }
    if (isResumed && this.#change?.isRunning === true) {
      this.#change.follow(report);
      return;
    }
    if (ring.isMoving) {
      const reason = 'a rebalance is in progress. Retry when it has finished (see npx fulcrum members)';
      return report({ ...this.#ended('refused'), reason });
    }
    const hasBarrier = isResumed || needsBarrier(this.#stand, policy);
    const unreachable = peers.filter((peer) => !tools.links.reachable(peer));
    if (hasBarrier && unreachable.length > 0) {
      report({ ...this.#ended('refused'), waitingFor: unreachable, reason: needsAll(policy, unreachable) });
      return;
    }
    const epoch = isResumed ? this.#stand.epoch : epochAfter(this.#stand.epoch, tools.self.node, peers);
    this.#adopt({ epoch, policy, settled: !hasBarrier });
    this.#change = new PolicyChange(this.#parts, this, report);
    this.#change.start();
  }

  /** Starts this node's barrier work for the epoch if necessary, and returns its progress. */
  barrier(epoch: number): RepairReply {
    if (epoch !== this.#stand.epoch) return { kind: 'declined', reason: `this node is at epoch ${this.#stand.epoch}` };
    if (this.#barrier?.epoch !== epoch) this.#beginBarrier(epoch);
    const barrier = this.#barrier!;
    return { kind: 'barrier', done: barrier.done, permille: this.#permille(barrier), keys: barrier.keys };
  }

  /** Marks the policy as settled, after all nodes have passed the barrier. */
  settle(): void {
    this.#adopt({ ...this.#stand, settled: true });
  }

  #permille({ done, waiting, current }: Barrier): number {
    const { length } = this.#peers;
    const passed = length - waiting.length - (current === undefined ? 0 : 1 - current.progress);
    return done || length === 0 ? 1_000 : Math.floor((passed / length) * 999);
  }

  #beginBarrier(epoch: number): void {
    const { hints } = this.#parts;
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
    barrier.current = this.#parts.antiEntropy.settleAll(peer, (whole, keys) => {
      barrier.keys += keys;
      barrier.current = undefined;
      if (!whole) barrier.waiting.push(peer);
      this.#parts.tools.clock.setTimer(whole ? 0 : ASK_AGAIN_MS, () => {
        this.#compareNext(barrier);
      });
    });
  }

  /** Switches policy. Receipts drop the old guarantees immediately, and claim new ones once the switch is durable. */
  #adopt(stand: PolicyStand): void {
    const { tools, onStand } = this.#parts;
    this.#stand = stand;
    tools.shapes.use(stand.policy, false);
    onStand(stand);
    tools.log.info({ ...stand }, 'the policy of this node has changed');
    if (this.#isStarted) this.#write();
  }

  #write(): void {
    const { replica, shapes } = this.#parts.tools;
    const stand = this.#stand;
    replica.note(standNote(stand));
    replica.whenWritten(() => {
      if (this.#stand === stand) shapes.use(stand.policy, stand.settled);
    });
    this.#askWhileUnsettled();
  }

  /** Polls peers until the policy is settled, in case the announcement was lost. */
  #askWhileUnsettled(): void {
    this.#timer?.cancel();
    if (this.#stand.settled) return;
    this.#timer = this.#parts.tools.clock.setTimer(UNSETTLED_ASK_MS, () => {
      for (const peer of this.#peers) this.exchange(peer);
      this.#askWhileUnsettled();
    });
  }

  #ended(phase: 'done' | 'refused'): PolicyStep {
    const { policy, epoch } = this.#stand;
    const settledShare = phase === 'done' ? 1 : 0;
    return { phase, policy, policyEpoch: epoch, waitingFor: [], settledShare, keys: 0, reason: '' };
  }
}

function needsAll(policy: Policy, unreachable: readonly string[]): string {
  const who = unreachable.join(', ');
  return `changing to the stronger policy ${policy} needs every node, and ${who} cannot be reached. Nothing was changed. Restart the missing nodes or wait for the network to recover`;
}

function ignore(): void {
  // The caller needs no reply.
}
