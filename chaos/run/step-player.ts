/** Executes a scenario's steps on schedule, and records when each fault was confirmed and healed. */
import { setTimeout as sleep } from 'node:timers/promises';
import { selectNodes } from '../../cluster/node-selection.js';
import { messageOf } from '../../src/core/errors.js';
import { unreachedText } from '../../src/core/live/policy-agreement.js';
import { ChaosCluster } from '../chaos-cluster.js';
import { flipBits } from '../faults/bit-flips.js';
import { loseDisk, rollbackDisk } from '../faults/disk-losses.js';
import type { Fault } from '../faults/fault.js';
import { historyTimeMs } from '../history-writer.js';
import { isInstant, type Action } from '../scenario/actions.js';
import type { Step } from '../scenario/scenario.js';
import { bandwidth, latency, resets } from '../faults/link-faults.js';
import { clockSkew, fullDisk, slowDisk, stalledDisk, kill, pause, powerCut, stutter } from '../faults/node-faults.js';
import { partition } from '../faults/partition.js';
import type { SystemUnderTest } from '../system-under-test.js';
import { Schedule } from './schedule.js';

/** The period of one fault or action, on the clock of the history's events. */
export interface Span {
  readonly title: string;
  readonly fromMs: number;
  /** When the probe confirmed the fault; undefined if it did not, or if the action has no probe. */
  confirmedMs: number | undefined;
  /** When the fault ended; undefined while it is active. */
  toMs: number | undefined;
  /** Why the fault could not be injected, confirmed or healed. */
  problem: string | undefined;
  /** What the fault did, such as the number of bits that it flipped. Most faults do not say. */
  effect?: string | undefined;
}

/** Resolves when the scenario may advance. */
export type Pacer = (spans: readonly Span[]) => Promise<void>;

type OnSpan = (span: Span, what: 'begins' | 'confirmed' | 'ends') => void;

/** Faults that last at least this long must be confirmed. Shorter ones may end before the probe finishes. */
const CONFIRMABLE_FAULT_MIN_MS = 3_000;
const PROBE_PAUSE_MS = 100;
/**
 * A long timeout for policy and membership changes, which may need every node and so have to wait for a fault to heal.
 */
const CLUSTER_CHANGE_OPTIONS = { timeoutMs: 60_000 };

interface ActiveFault {
  readonly span: Span;
  readonly fault: Fault;
  /**
   * Resolves once the fault is injected. Healing waits for this promise, because a `heal` step can start during the
   * injection.
   */
  readonly injected: Promise<void>;
}

export class StepPlayer {
  readonly spans: Span[] = [];
  #activeFaults: ActiveFault[] = [];
  readonly #heals: Promise<void>[] = [];

  constructor(
    private readonly cluster: SystemUnderTest,
    private readonly onSpan?: OnSpan,
    private readonly beforeAdvance?: Pacer,
    private readonly seed = 1,
  ) {}

  /** Resolves when the time is up and every step has been performed. Open faults last until `onTimeUp` resolves. */
  async play(steps: readonly Step[], lengthMs: number, onTimeUp?: () => Promise<void>): Promise<void> {
    const endOf = ({ atMs, forMs }: Step): number => (forMs === undefined ? lengthMs : atMs + forMs);
    const timesMs = [...steps.flatMap((step) => [step.atMs, endOf(step)]), lengthMs];
    const schedule = new Schedule(timesMs, () => this.#pace());
    const under: Promise<void>[] = [];
    for (const step of steps) {
      await schedule.reach(step.atMs);
      under.push(this.#perform(step, endOf(step), schedule));
    }
    await schedule.reach(lengthMs);
    await Promise.all(under);
    await onTimeUp?.();
    await this.#healAll();
  }

  /** A paced scenario also waits for healing, so that its next fault does not meet a node that is still starting. */
  async #pace(): Promise<void> {
    if (this.beforeAdvance === undefined) return;
    await Promise.all(this.#heals);
    await this.beforeAdvance(this.spans);
  }

  async #perform({ action, atMs, forMs }: Step, endMs: number, schedule: Schedule): Promise<void> {
    const title = Object.values(action).join(' ');
    if (isInstant(action)) return this.#recordAction(title, () => this.#execute(action));
    let fault: Fault;
    try {
      fault = makeFault(this.cluster, action, this.seed + this.spans.length)!;
    } catch (error) {
      // Creating the fault fails if its node is not currently a member. Record that as a failed step and continue the
      // run.
      return this.#recordAction(title, () => {
        throw error;
      });
    }
    const span = this.#beginSpan(fault.description);
    const active = { span, fault, injected: (async () => fault.inject())() };
    this.#activeFaults.push(active);
    try {
      await active.injected;
      span.effect = fault.effect?.();
      await this.#confirm(active, () => schedule.hasReached(endMs), endMs - atMs);
      if (forMs === undefined) return;
      await schedule.reach(endMs);
      await this.#heal(active);
    } catch (error) {
      span.problem = messageOf(error);
      await this.#heal(active);
    }
  }

  async #execute(action: Action): Promise<unknown> {
    const { cluster } = this;
    switch (action.kind) {
      case 'heal':
        return this.#healAll();
      case 'restart':
        return cluster.restart(action.node);
      default:
        // Only Fulcrum supports policy and membership changes. For Cassandra, such scenarios are rejected before the
        // run.
        return cluster instanceof ChaosCluster ? applyClusterChange(cluster, action) : undefined;
    }
  }

  /** Runs a one-off action and records its duration and any error. */
  async #recordAction(title: string, run: () => Promise<unknown>): Promise<void> {
    const span = this.#beginSpan(title);
    try {
      await run();
    } catch (error) {
      span.problem = messageOf(error);
    }
    this.#endSpan(span);
  }

  async #confirm({ span, fault }: ActiveFault, isOver: () => boolean, lastsMs: number): Promise<void> {
    let missing: string | undefined;
    while (span.toMs === undefined && !isOver()) {
      missing = await fault.probe().catch(messageOf);
      if (missing === undefined) {
        span.confirmedMs = historyTimeMs();
        this.onSpan?.(span, 'confirmed');
        return;
      }
      await sleep(PROBE_PAUSE_MS);
    }
    if (lastsMs >= CONFIRMABLE_FAULT_MIN_MS && span.toMs === undefined)
      span.problem = `the fault was not seen to take effect: ${missing ?? 'no time to probe'}`;
  }

  async #healAll(): Promise<void> {
    const newestFirst = [...this.#activeFaults].reverse();
    for (const active of newestFirst) if (active.fault.healsLast !== true) await this.#heal(active);
    for (const active of newestFirst) await this.#heal(active);
  }

  async #heal(active: ActiveFault): Promise<void> {
    if (!this.#activeFaults.includes(active)) return;
    this.#activeFaults = this.#activeFaults.filter((one) => one !== active);
    const healed = this.#undo(active);
    this.#heals.push(healed);
    await healed;
  }

  async #undo(active: ActiveFault): Promise<void> {
    try {
      await Promise.allSettled([active.injected]);
      await active.fault.heal();
    } catch (error) {
      const { span } = active;
      const problem = `not healed: ${messageOf(error)}`;
      span.problem = span.problem === undefined ? problem : `${span.problem}; ${problem}`;
    } finally {
      active.span.effect = active.fault.effect?.();
      this.#endSpan(active.span);
    }
  }

  #beginSpan(title: string): Span {
    const span = { title, fromMs: historyTimeMs(), confirmedMs: undefined, toMs: undefined, problem: undefined };
    this.spans.push(span);
    this.onSpan?.(span, 'begins');
    return span;
  }

  #endSpan(span: Span): void {
    span.toMs = historyTimeMs();
    this.onSpan?.(span, 'ends');
  }
}

/** Changes the cluster's policy or membership. */
async function applyClusterChange(cluster: ChaosCluster, action: Action): Promise<unknown> {
  switch (action.kind) {
    case 'policy': {
      const { waitingFor } = await cluster.changePolicy(action.policy, CLUSTER_CHANGE_OPTIONS);
      if (waitingFor.length > 0) throw new Error(unreachedText(waitingFor));
      return undefined;
    }
    case 'add':
      return cluster.add({ ...CLUSTER_CHANGE_OPTIONS, zone: action.zone });
    case 'remove':
      for (const { id } of selectNodes(cluster.nodes, action.node)) await cluster.remove(id, CLUSTER_CHANGE_OPTIONS);
      return undefined;
    case 'replace':
      // Erase the disk unconditionally, skipping the safety checks of the `replace` command.
      await loseDisk(cluster, action.node).inject();
      return cluster.restart(action.node);
    default:
      throw new Error(`${action.kind} is not a policy or membership change`);
  }
}

/** Returns the fault for an action, or undefined for a one-off action. */
function makeFault(target: SystemUnderTest, action: Action, seed: number): Fault | undefined {
  switch (action.kind) {
    case 'partition':
      return partition(target, action.expression);
    case 'latency':
      return latency(target, optionsOf(action));
    case 'bandwidth':
      return bandwidth(target, optionsOf(action));
    case 'resets':
      return resets(target, optionsOf(action));
    case 'kill':
      return kill(target, action.node);
    case 'pause':
      return pause(target, action.node);
    case 'stutter':
      return stutter(target, action.node, { runMs: action.runMs, periodMs: action.periodMs });
    case 'skew':
      return clockSkew(target, action.node, { offsetMs: action.offsetMs });
    case 'drift':
      return clockSkew(target, action.node, { driftPpm: action.ppm });
    default:
      return makeDiskFault(target, action, seed);
  }
}

function makeDiskFault(target: SystemUnderTest, action: Action, seed: number): Fault | undefined {
  switch (action.kind) {
    case 'stall-disk':
      return stalledDisk(target, action.node);
    case 'slow-disk':
      return slowDisk(target, action.node, action.ms);
    case 'full-disk':
      return fullDisk(target, action.node);
    case 'flip-bits':
      return flipBits(target, action.node, { bits: action.bits, seed });
    case 'power-cut':
      return powerCut(target, action.node);
    case 'lose-disk':
      return target instanceof ChaosCluster ? loseDisk(target, action.node) : undefined;
    case 'rollback-disk':
      return target instanceof ChaosCluster ? rollbackDisk(target, action.node) : undefined;
    default:
      return undefined;
  }
}

function optionsOf<A extends Action>({ kind, ...options }: A): Omit<A, 'kind'> {
  return options;
}
