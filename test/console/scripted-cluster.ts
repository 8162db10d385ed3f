/** An in-memory fake cluster and the other dependencies for console tests. */
import type { ConsoleDeps } from '../../src/console/console.js';
import type {
  PinnedClient,
  ConsoleCluster,
  ConsoleNode,
  LinkFault,
  LinkFaults,
  NodeObservation,
  Operator,
} from '../../src/console/ports.js';
import { buildClusterStats, type ClusterLive } from '../../src/core/live/cluster-stats.js';
import { FulcrumError } from '../../src/core/errors.js';
import { policyAgreement } from '../../src/core/live/policy-agreement.js';
import type { Policy } from '../../src/core/policy.js';
import type { Receipt } from '../../src/core/receipt.js';
import type { Clock } from '../../src/ports/clock.js';
import { FakeClock } from '../client/fake-clock.js';
import { RECEIPT } from '../core/receipts.js';
import { consoleClockOf } from './virtual-clock.js';

export const NODES = ['n1', 'n2', 'n3'];

export class ScriptedCluster implements ConsoleCluster {
  readonly name = 'scripted';
  readonly replicas = 3;
  nodes: readonly ConsoleNode[] = NODES.map((id, index) => ({ id, address: `127.0.0.1:${7401 + index}` }));
  /** The actions received, in order. */
  readonly asked: string[] = [];
  /** The reads and writes received, in order. */
  readonly requests: { readonly node: string; readonly key: string; readonly level: string | undefined }[] = [];
  readonly states = new Map<string, NodeObservation['state']>(NODES.map((id) => [id, 'up']));
  readonly stuttering = new Set<string>();
  slowNode: ClusterLive['slowNode'];
  policyNow: Policy = 'PC/EC';
  readonly links: LinkFaults | undefined;
  linkFaults: LinkFault[] = [];
  readonly nodeFaults = new Map<string, string>();

  constructor(options: { readonly canCut: boolean } = { canCut: true }) {
    this.links = options.canCut ? this.#scriptedLinks() : undefined;
  }

  /** Injects a one-way link fault directly, bypassing the console. */
  injectFault(from: string, to: string, text: string): void {
    this.healLink(from, to);
    const slowMs = Number(/^\+(\d+) ms$/.exec(text)?.[1] ?? 0);
    this.linkFaults.push({ from, to, text, isCut: text === 'cut', slowMs });
  }

  healLink(from: string, to: string): void {
    this.linkFaults = this.linkFaults.filter((fault) => fault.from !== from || fault.to !== to);
  }

  #scriptedLinks(): LinkFaults {
    const others = (nodes: readonly string[]): string[] => NODES.filter((id) => !nodes.includes(id));
    const bothWays = (a: string, b: string, text?: string): void => {
      for (const [from, to] of [
        [a, b],
        [b, a],
      ] as const)
        if (text === undefined) this.healLink(from, to);
        else this.injectFault(from, to, text);
    };
    return {
      observe: async () => this.linkFaults,
      cut: async (a, b) => {
        this.asked.push(`cut ${a} ${b}`);
        bothWays(a, b, 'cut');
      },
      restore: async (a, b) => {
        this.asked.push(`mend ${a} ${b}`);
        bothWays(a, b);
      },
      slow: async (node, ms) => {
        this.asked.push(`slow ${node} ${ms}`);
        for (const other of others([node])) bothWays(node, other, ms === 0 ? undefined : `+${ms} ms`);
      },
      slowLink: async (a, b, ms) => bothWays(a, b, ms === 0 ? undefined : `+${ms} ms`),
      isolate: async (apart) => {
        this.asked.push(`apart ${apart.join(' ')}`);
        this.linkFaults = this.linkFaults.filter(({ isCut }) => !isCut);
        for (const a of apart) for (const b of others(apart)) bothWays(a, b, 'cut');
      },
    };
  }

  async heal(): Promise<void> {
    this.asked.push('heal');
    this.linkFaults = [];
    this.nodeFaults.clear();
    for (const id of NODES) this.states.set(id, 'up');
  }

  readonly observer = {
    observe: async (): Promise<NodeObservation[]> =>
      NODES.map((id) => ({
        id,
        pid: 1,
        state: this.states.get(id)!,
        isStuttering: this.stuttering.has(id),
        peers: NODES.filter((peer) => peer !== id).map((peer) => ({ id: peer, reachable: true, roundTripMs: 1 })),
      })),
    inside: async (id: string): Promise<string | undefined> => this.nodeFaults.get(id),
  };

  readonly processes = {
    nodes: NODES,
    heal: () => this.heal(),
    kill: (id: string) => this.#becomes(id, 'down'),
    pause: (id: string) => this.#becomes(id, 'paused'),
    stutter: async (id: string) => void this.stuttering.add(id),
    resume: (id: string) => this.#becomes(id, 'up'),
    restart: (id: string) => this.#becomes(id, 'up'),
  };

  /** The nodes that policy changes do not reach, and the policies that they keep. */
  readonly stalePolicies = new Map<string, Policy>();

  readonly operator: Operator = {
    policy: async () => ({
      policy: this.policyNow,
      isSettled: true,
      ...policyAgreement(NODES.map((id) => [id, this.stalePolicies.get(id) ?? this.policyNow])),
    }),
    pollPolicy: () => this.operator.policy(),
    changePolicy: async (policy: Policy) => {
      this.policyNow = policy;
      return [...this.stalePolicies.keys()];
    },
    usage: async () => new Map(),
    conflicts: async () => ({ conflicts: [], count: 0 }),
  };

  live(): ClusterLive {
    return { ...buildClusterStats([]), slowNode: this.slowNode };
  }

  /** The spikes that were started. Each runs until the test settles it. */
  readonly spikes: {
    readonly onProgress: Parameters<ConsoleCluster['spike']>[0];
    readonly signal: AbortSignal;
    resolve(): void;
    reject(error: Error): void;
  }[] = [];

  readonly spike: ConsoleCluster['spike'] = (onProgress, signal) =>
    new Promise((resolve, reject) => this.spikes.push({ onProgress, signal, resolve, reject }));

  caller(node: string): PinnedClient {
    return {
      node,
      get: async (key, { level }) => {
        this.requests.push({ node, key, level });
        return { value: undefined, version: undefined, receipt: this.#answer('get', node) };
      },
      put: async (key, _, { level }) => {
        this.requests.push({ node, key, level });
        return { version: 'v', receipt: this.#answer('put', node) };
      },
    };
  }

  /**
   * An isolated node rejects requests under a consistency-first (PC) policy, and serves them marked as degraded under
   * an availability-first (PA) policy.
   */
  #answer(operation: 'get' | 'put', coordinator: string): Receipt {
    const reachesNobody = NODES.every(
      (id) =>
        id === coordinator || this.linkFaults.some(({ from, to, isCut }) => isCut && from === coordinator && to === id),
    );
    if (!reachesNobody) return receiptOf({ operation, coordinator });
    if (this.policyNow.startsWith('PA')) {
      return receiptOf({ operation, coordinator, degraded: true, guarantee: 'eventual' });
    }
    throw new FulcrumError({ code: 'UNAVAILABLE', message: 'no majority', definite: true, retryable: true });
  }

  async #becomes(id: string, state: NodeObservation['state']): Promise<void> {
    this.asked.push(`${state} ${id}`);
    this.states.set(id, state);
    this.stuttering.delete(id);
  }
}

export function receiptOf(fields: Partial<Receipt> = {}): Receipt {
  return { ...RECEIPT, version: 'v', serverMs: 1, ...fields };
}

export function depsFor(cluster: ScriptedCluster, clock: Clock = new FakeClock()): ConsoleDeps {
  return {
    cluster,
    judge: () => ({ verdict: 'valid', checked: 0 }),
    clock: consoleClockOf(clock),
    random: () => 0.5,
    savedPolicy: { write: async () => undefined, clear: async () => undefined },
  };
}
