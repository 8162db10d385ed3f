/** A simulation in which work takes time: each node runs like an event loop that is blocked for the cost of its work. */
import type { Reply } from '../../../src/core/requests/request.js';
import { NULL_OBSERVER, type Observer } from '../checkers/observer.js';
import type { SimNode } from '../cluster/sim-node.js';
import type { Plan } from '../plan/plan.js';
import { SdkSimulation } from '../updates/sdk-simulation.js';

/** Several times slower than a real node, so that few requests saturate it. */
const COST_MS = { arrival: 0.02, reply: 0.3, pageItem: 0.05, record: 0.4, recordKib: 0.05 };
/** A node is blocked once it owes this much time. */
const ITERATION_MIN_MS = 2;

function replyCostMs(reply: Reply): number {
  if (reply.kind === 'error') return 0;
  return COST_MS.reply + (reply.kind === 'page' ? reply.keys.length * COST_MS.pageItem : 0);
}

export class CostlySimulation extends SdkSimulation {
  /** Multiplies every cost, as for code that the JIT has not compiled yet. */
  slowdown = 1;
  readonly #owedMs = new Map<string, number>();

  constructor(seed = 1, overrides: Partial<Plan> = {}) {
    let charge = (_node: string, _ms: number): void => undefined;
    const observer: Observer = {
      ...NULL_OBSERVER,
      synced: (node, _key, _before, after) =>
        charge(node, COST_MS.record + ((after?.state?.value?.length ?? 0) / 1024) * COST_MS.recordKib),
      answered: (node, _request, reply) => charge(node, replyCostMs(reply)),
    };
    const production = { cacheBytesMax: 1 << 28, createdKeysMax: 100_000, firstWrites: true, graceMs: 3_600_000 };
    super(seed, 'PC/EC', { ...production, ...overrides }, observer);
    charge = (node, ms) => this.#charge(this.cluster.node(node), ms);
  }

  override arrive(node: SimNode, execute: () => void): void {
    this.cluster.scheduler.after(0, node.host, () => {
      this.#charge(node, COST_MS.arrival);
      execute();
    });
  }

  #charge(node: SimNode, ms: number): void {
    const owedMs = this.#owedMs.get(node.name) ?? 0;
    this.#owedMs.set(node.name, owedMs + ms * this.slowdown);
    if (owedMs >= ITERATION_MIN_MS || owedMs + ms * this.slowdown < ITERATION_MIN_MS) return;
    const { scheduler } = this.cluster;
    // The events that are already due run first, as the rest of one iteration.
    scheduler.after(0, undefined, () => {
      node.pause();
      scheduler.atTime(this.#owedMs.get(node.name)!, undefined, () => node.resume());
      this.#owedMs.set(node.name, 0);
    });
  }
}
