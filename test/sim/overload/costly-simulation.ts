/**
 * A simulation in which work takes time. Each node, and the process of the clients, runs like an event loop that is
 * blocked for the cost of its work.
 */
import type { Reply } from '../../../src/core/requests/request.js';
import { NULL_OBSERVER, type Observer } from '../checkers/observer.js';
import type { SimNode } from '../cluster/sim-node.js';
import type { Plan } from '../plan/plan.js';
import { SdkSimulation } from '../updates/sdk-simulation.js';

/** Several times slower than real processes, so that few requests saturate them. */
const NODE_COST_MS = { arrival: 0.02, reply: 0.3, pageItem: 0.05, record: 0.4, recordKib: 0.05 };
const SDK_COST_MS = { call: 0.02, failure: 0.02, reply: 0.08, pageItem: 0.01 };
/** A process is blocked once it owes this much time. */
const ITERATION_MIN_MS = 2;

type Process = Pick<SimNode, 'pause' | 'resume'> & Partial<Pick<SimNode, 'clock'>>;

function itemsOf(reply: Reply): number {
  return reply.kind === 'page' ? reply.keys.length : 0;
}

function replyCostMs(reply: Reply): number {
  return reply.kind === 'error' ? 0 : NODE_COST_MS.reply + itemsOf(reply) * NODE_COST_MS.pageItem;
}

export class CostlySimulation extends SdkSimulation {
  /** Multiplies every cost of the nodes, as for code that the JIT has not compiled yet. */
  slowdown = 1;
  /** Multiplies the costs of single nodes. */
  readonly nodeSlowdowns = new Map<string, number>();
  /** A node whose work costs a tenth, so that it has time to spare while the others are saturated. */
  fastNode: string | undefined;
  /** Multiplies the cost of replies in the SDK, as for values that are slow to decode. */
  sdkSlowdown = 1;
  /** How long a node waits for a core after each iteration, as when its store's threads or other programs are busy. */
  coreWaitMs = 0;
  readonly #owedMs = new Map<Process, number>();

  constructor(seed = 1, overrides: Partial<Plan> = {}) {
    let charge = (_node: string, _ms: number): void => undefined;
    const observer: Observer = {
      ...NULL_OBSERVER,
      synced: (node, _key, _before, after) =>
        charge(node, NODE_COST_MS.record + ((after?.state?.value?.length ?? 0) / 1024) * NODE_COST_MS.recordKib),
      answered: (node, _request, reply) => charge(node, replyCostMs(reply)),
    };
    const production = { cacheBytesMax: 1 << 28, createdKeysMax: 100_000, graceMs: 3_600_000 };
    super(seed, 'PC/EC', { ...production, ...overrides }, observer);
    charge = (node, ms) =>
      this.#charge(
        this.cluster.node(node),
        ms * this.slowdown * (node === this.fastNode ? 0.1 : (this.nodeSlowdowns.get(node) ?? 1)),
      );
  }

  override arrive(node: SimNode, execute: () => void): void {
    this.cluster.scheduler.after(0, node.host, () => {
      this.#charge(node, NODE_COST_MS.arrival * this.slowdown);
      execute();
    });
  }

  override spend(work: 'call' | 'failure' | Reply): number {
    const ms =
      typeof work === 'string'
        ? SDK_COST_MS[work]
        : this.sdkSlowdown * (SDK_COST_MS.reply + itemsOf(work) * SDK_COST_MS.pageItem);
    this.#charge(this.clientProcess, ms);
    return ms;
  }

  /** Makes the nodes this many times slower, and lets them return to their speed evenly. */
  async warmUp(slowdown: number, durationMs: number): Promise<void> {
    for (let step = 10; step > 0; step -= 1) {
      this.slowdown = slowdown ** (step / 10);
      await this.sleep(durationMs / 10);
    }
    this.slowdown = 1;
  }

  /** Blocks every node, as a garbage collection would. */
  pauseNodes(ms: number): Promise<void> {
    for (const node of this.cluster.nodes) this.#charge(node, ms);
    return this.sleep(ms);
  }

  #charge(process: Process, ms: number): void {
    const owedMs = this.#owedMs.get(process) ?? 0;
    this.#owedMs.set(process, owedMs + ms);
    if (owedMs >= ITERATION_MIN_MS || owedMs + ms < ITERATION_MIN_MS) return;
    const { scheduler } = this.cluster;
    // The events that are already due run first, as the rest of one iteration.
    scheduler.after(0, undefined, () => {
      process.pause();
      if (process.clock !== undefined) process.clock.activeMs += this.#owedMs.get(process)!;
      const waitMs = process === this.clientProcess ? 0 : this.coreWaitMs;
      scheduler.atTime(this.#owedMs.get(process)! + waitMs, undefined, () => process.resume());
      this.#owedMs.set(process, 0);
    });
  }
}
