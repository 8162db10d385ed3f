/** Coordinates one policy change, on the node that received the request (docs/protocol.md rule 19). */
import type { Policy, PolicyState } from '../../core/policy.js';
import type { RepairReply } from '../../core/repair/repair-message.js';
import type { Ring } from '../../core/placement/ring.js';
import type { PolicyStep } from '../../ports/admin.js';
import type { Timer } from '../../ports/clock.js';
import { requestFromPeer } from '../requests/peer-request.js';
import type { PolicyContext } from './context.js';

interface PolicyChangeDeps {
  readonly context: PolicyContext;
  readonly ring: Ring;
}

/** The local node's policy state. */
interface PolicyHolder {
  readonly policyState: PolicyState;
  adopt(policyState: PolicyState): void;
  barrier(epoch: number): RepairReply;
  settle(): void;
}

type ProgressListener = (step: PolicyStep) => void;

/** How often to poll the nodes that have not finished a policy change. */
export const POLICY_POLL_MS = 200;

export class PolicyChange {
  readonly #deps: PolicyChangeDeps;
  readonly #manager: PolicyHolder;
  readonly #epoch: number;
  readonly #progressListeners: ProgressListener[];
  /** Peers that have acknowledged the latest announcement of this policy change. */
  #confirmedPeers = new Set<string>();
  readonly #peersBeingNotified = new Set<string>();
  readonly #barrierProgressByNode = new Map<
    string,
    { readonly permille: number; readonly done: boolean; readonly keys: number }
  >();
  #timer: Timer | undefined;
  isRunning = true;

  constructor(deps: PolicyChangeDeps, manager: PolicyHolder, report: ProgressListener) {
    this.#deps = deps;
    this.#manager = manager;
    this.#epoch = manager.policyState.epoch;
    this.#progressListeners = [report];
  }

  /** Announces the change once it is durable locally, so that a crash cannot lose a change that peers have seen. */
  start(): void {
    this.#deps.context.replica.whenWritten(() => {
      this.#step();
    });
  }

  /** Adds a progress listener. */
  follow(report: ProgressListener): void {
    this.#progressListeners.push(report);
    report(this.#progress());
  }

  readonly #step = (): void => {
    this.#timer?.cancel();
    if (!this.isRunning || this.#endIfSuperseded()) return;
    const awaited = this.#unconfirmedPeers();
    if (awaited.length > 0) this.#announce(awaited);
    else if (!this.#manager.policyState.settled) this.#settle();
    else {
      const { context, ring } = this.#deps;
      const waitingFor = ring.othersThan(context.self.node).filter((peer) => !this.#hasAdopted(peer));
      this.#end({ ...this.#progress(), phase: 'done', waitingFor, settledShare: 1 });
      return;
    }
    this.#notify(this.#progress());
    this.#timer = this.#deps.context.clock.setTimer(POLICY_POLL_MS, this.#step);
  };

  /**
   * Returns the peers that must still acknowledge the new policy. A stronger policy needs every peer before it takes
   * effect. Once a policy is in effect, unreachable peers are skipped, because they receive it when they reconnect.
   */
  #unconfirmedPeers(): string[] {
    const { context, ring } = this.#deps;
    const peers = ring.othersThan(context.self.node);
    const unheard = peers.filter((peer) => !this.#confirmedPeers.has(peer));
    return this.#manager.policyState.settled ? unheard.filter((peer) => context.links.reachable(peer)) : unheard;
  }

  /** A peer that has passed the barrier has the policy, even if it missed the last announcement. */
  #hasAdopted(peer: string): boolean {
    return this.#confirmedPeers.has(peer) || this.#barrierProgressByNode.has(peer);
  }

  /** Ends this change, and returns true, if a concurrent change with a higher epoch has replaced it. */
  #endIfSuperseded(): boolean {
    const { policyState } = this.#manager;
    if (policyState.epoch === this.#epoch) return false;
    const reason = `a concurrent change to ${policyState.policy} replaced this one`;
    this.#end({ ...this.#progress(), phase: 'refused', waitingFor: [], reason });
    return true;
  }

  #announce(awaited: readonly string[]): void {
    const { policyState } = this.#manager;
    for (const peer of awaited.filter((one) => !this.#peersBeingNotified.has(one))) {
      this.#peersBeingNotified.add(peer);
      requestFromPeer(this.#deps.context, peer, { kind: 'policy', policyState }, 'policy', (reply) => {
        this.#peersBeingNotified.delete(peer);
        if (reply === undefined) return;
        const theirs = reply.policyState;
        if (theirs.epoch !== this.#epoch) this.#manager.adopt(theirs);
        else if (theirs.settled === this.#manager.policyState.settled) this.#confirmedPeers.add(peer);
        if (this.#unconfirmedPeers().length === 0) this.#step();
      });
    }
  }

  #settle(): void {
    const { context, ring } = this.#deps;
    const peers = ring.othersThan(context.self.node);
    this.#record(context.self.node, this.#manager.barrier(this.#epoch));
    for (const peer of peers.filter((one) => this.#barrierProgressByNode.get(one)?.done !== true)) {
      requestFromPeer(context, peer, { kind: 'barrier', epoch: this.#epoch }, 'barrier', (reply) => {
        if (reply !== undefined) this.#record(peer, reply);
      });
    }
  }

  #record(node: string, reply: RepairReply): void {
    const { policyState } = this.#manager;
    if (!this.isRunning || policyState.epoch !== this.#epoch || policyState.settled || reply.kind !== 'barrier') return;
    this.#barrierProgressByNode.set(node, reply);
    const done = [...this.#barrierProgressByNode.values()].filter((one) => one.done).length;
    if (done <= this.#deps.ring.othersThan(this.#deps.context.self.node).length) return;
    this.#manager.settle();
    this.#confirmedPeers = new Set();
    this.start();
  }

  #end(last: PolicyStep): void {
    this.isRunning = false;
    this.#timer?.cancel();
    this.#notify(last);
  }

  #notify(step: PolicyStep): void {
    for (const report of this.#progressListeners) report(step);
  }

  #progress(): PolicyStep {
    const { context, ring } = this.#deps;
    const peers = ring.othersThan(context.self.node);
    const { policy, epoch } = this.#manager.policyState;
    const awaited = this.#unconfirmedPeers();
    const unsettled = [context.self.node, ...peers].filter(
      (node) => this.#barrierProgressByNode.get(node)?.done !== true,
    );
    const states = [...this.#barrierProgressByNode.values()];
    return {
      phase: awaited.length > 0 ? 'announcing' : 'settling',
      policy,
      policyEpoch: epoch,
      waitingFor: awaited.length > 0 ? awaited : unsettled,
      settledShare: states.reduce((sum, { permille }) => sum + permille, 0) / (1_000 * (peers.length + 1)),
      keys: states.reduce((sum, { keys }) => sum + keys, 0),
      reason: '',
    };
  }
}

/** Builds the final progress report of a change that was rejected before it started. */
export function refusedChange(policy: Policy, policyEpoch: number, reason: string): PolicyStep {
  return { phase: 'refused', policy, policyEpoch, waitingFor: [], settledShare: 0, keys: 0, reason };
}
