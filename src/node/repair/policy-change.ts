/** Coordinates one policy change, on the node that received the request (docs/protocol.md rule 19). */
import type { Policy, PolicyStand } from '../../core/policy.js';
import type { RepairReply } from '../../core/repair/repair-message.js';
import type { Ring } from '../../core/ring.js';
import type { PolicyStep } from '../../ports/admin.js';
import type { Timer } from '../../ports/clock.js';
import { askPeer } from './ask-once.js';
import type { Tools } from '../requests/tools.js';

interface PolicyChangeParts {
  readonly tools: Tools;
  readonly ring: Ring;
}

/** The local node's policy state. */
interface PolicyHolder {
  readonly stand: PolicyStand;
  hear(stand: PolicyStand): void;
  barrier(epoch: number): RepairReply;
  settle(): void;
}

type Report = (step: PolicyStep) => void;

/** Polling interval for nodes that have not finished. */
export const ASK_AGAIN_MS = 200;

export class PolicyChange {
  readonly #parts: PolicyChangeParts;
  readonly #keeper: PolicyHolder;
  readonly #epoch: number;
  readonly #reports: Report[];
  /** Peers that have confirmed the current state of this change. */
  #announced = new Set<string>();
  readonly #asking = new Set<string>();
  readonly #settled = new Map<string, { readonly permille: number; readonly done: boolean; readonly keys: number }>();
  #timer: Timer | undefined;
  isRunning = true;

  constructor(parts: PolicyChangeParts, keeper: PolicyHolder, report: Report) {
    this.#parts = parts;
    this.#keeper = keeper;
    this.#epoch = keeper.stand.epoch;
    this.#reports = [report];
  }

  /** Announces the change once it is durable locally, so that a crash cannot lose a change that peers have seen. */
  start(): void {
    this.#parts.tools.replica.whenWritten(() => {
      this.#step();
    });
  }

  /** Adds a progress listener. */
  follow(report: Report): void {
    this.#reports.push(report);
    report(this.#progress());
  }

  readonly #step = (): void => {
    this.#timer?.cancel();
    if (!this.isRunning || this.#isOvertaken()) return;
    const awaited = this.#awaited();
    if (awaited.length > 0) this.#announce(awaited);
    else if (!this.#keeper.stand.settled) this.#settle();
    else {
      this.#end({ ...this.#progress(), phase: 'done', waitingFor: [], settledShare: 1 });
      return;
    }
    this.#tell(this.#progress());
    this.#timer = this.#parts.tools.clock.setTimer(ASK_AGAIN_MS, this.#step);
  };

  /**
   * Returns the peers whose confirmation is missing. Before the barrier, every peer must confirm. Otherwise unreachable
   * peers are skipped, because they receive the policy when they reconnect.
   */
  #awaited(): string[] {
    const { tools, ring } = this.#parts;
    const peers = ring.othersThan(tools.self.node);
    const unheard = peers.filter((peer) => !this.#announced.has(peer));
    return this.#keeper.stand.settled ? unheard.filter((peer) => tools.links.reachable(peer)) : unheard;
  }

  /** Ends this change, and returns true, if a concurrent change with a higher epoch has replaced it. */
  #isOvertaken(): boolean {
    const { stand } = this.#keeper;
    if (stand.epoch === this.#epoch) return false;
    const reason = `a concurrent change to ${stand.policy} replaced this one`;
    this.#end({ ...this.#progress(), phase: 'refused', waitingFor: [], reason });
    return true;
  }

  #announce(awaited: readonly string[]): void {
    const { stand } = this.#keeper;
    for (const peer of awaited.filter((one) => !this.#asking.has(one))) {
      this.#asking.add(peer);
      askPeer(this.#parts.tools, peer, { kind: 'policy', stand }, 'policy', (reply) => {
        this.#asking.delete(peer);
        if (reply === undefined) return;
        const theirs = reply.stand;
        if (theirs.epoch !== this.#epoch) this.#keeper.hear(theirs);
        else if (theirs.settled === this.#keeper.stand.settled) this.#announced.add(peer);
        if (this.#awaited().length === 0) this.#step();
      });
    }
  }

  #settle(): void {
    const { tools, ring } = this.#parts;
    const peers = ring.othersThan(tools.self.node);
    this.#note(tools.self.node, this.#keeper.barrier(this.#epoch));
    for (const peer of peers.filter((one) => this.#settled.get(one)?.done !== true)) {
      askPeer(tools, peer, { kind: 'barrier', epoch: this.#epoch }, 'barrier', (reply) => {
        if (reply !== undefined) this.#note(peer, reply);
      });
    }
  }

  #note(node: string, reply: RepairReply): void {
    const { stand } = this.#keeper;
    if (!this.isRunning || stand.epoch !== this.#epoch || stand.settled || reply.kind !== 'barrier') return;
    this.#settled.set(node, reply);
    const done = [...this.#settled.values()].filter((one) => one.done).length;
    if (done <= this.#parts.ring.othersThan(this.#parts.tools.self.node).length) return;
    this.#keeper.settle();
    this.#announced = new Set();
    this.start();
  }

  #end(last: PolicyStep): void {
    this.isRunning = false;
    this.#timer?.cancel();
    this.#tell(last);
  }

  #tell(step: PolicyStep): void {
    for (const report of this.#reports) report(step);
  }

  #progress(): PolicyStep {
    const { tools, ring } = this.#parts;
    const peers = ring.othersThan(tools.self.node);
    const { policy, epoch } = this.#keeper.stand;
    const awaited = this.#awaited();
    const unsettled = [tools.self.node, ...peers].filter((node) => this.#settled.get(node)?.done !== true);
    const states = [...this.#settled.values()];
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
