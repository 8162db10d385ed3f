/**
 * Runs nodes, SDK clients and a console in virtual time, one second at a time. Disks take no time and each link has a
 * fixed delay, so the ledger determines every figure.
 */
import type { Client } from '../../../src/client/client.js';
import type { ClientOptions } from '../../../src/client/calls/options.js';
import type { LoadSettings } from '../../../src/console/api.js';
import { Console } from '../../../src/console/console.js';
import type { PinnedClient } from '../../../src/console/ports.js';
import { FulcrumError } from '../../../src/core/errors.js';
import type { Level } from '../../../src/core/level.js';
import { buildClusterStats } from '../../../src/core/live/cluster-stats.js';
import type { LiveSample } from '../../../src/core/live/live-sample.js';
import type { Policy } from '../../../src/core/policy.js';
import type { Receipt } from '../../../src/core/receipt.js';
import type { Request } from '../../../src/core/requests/request.js';
import { Ring } from '../../../src/core/placement/ring.js';
import { depsFor, ScriptedCluster } from '../../console/scripted-cluster.js';
import { SdkSimulation } from '../updates/sdk-simulation.js';
import { failureOf, Ledger, type Call, type Network } from './ledger.js';

/** The nodes report on the second, and the console summarizes this much later. */
const CONSOLE_OFFSET_MS = 100;
const CLIENT_DELAY_MS = 1.0137;
/** The timeout ends a failing call's retries within its second. */
const CLIENT: ClientOptions = { hedge: false, breaker: false, timeoutMs: 600 };

const OPERATIONS = {
  get: (db: Client, key: string, level: Level) => db.get(key, { level }),
  put: (db: Client, key: string, level: Level) => db.put(key, 1, { level }),
  create: (db: Client, key: string, level: Level) => db.create(key, 1, { level }),
  increment: (db: Client, key: string, level: Level) => db.increment(key, 1, { level }),
  scan: (db: Client, prefix: string, level: Level) => db.page({ prefix, level }),
  commit: (db: Client, key: string) => db.atomic().put(`${key}/a`, 1).put(`${key}/b`, 1).commit(),
  snapshot: (db: Client, key: string) => db.snapshot([`${key}/a`, `${key}/b`]),
};

/** One call, `atMs` after the console's last summary. The `failover` client prefers n1, and may use any node. */
export type Action = readonly [
  atMs: number,
  client: string,
  operation: keyof typeof OPERATIONS,
  key: string,
  level: Level,
];

export class ObservedCluster {
  readonly ledger = new Ledger({ nowMs: () => this.#nowMs(), network: () => this.#network });
  /** The calls of the console's own clients. */
  readonly demoCalls: Call[] = [];
  /** The length of `demoCalls` at the end of each second of the demo load. */
  readonly demoSecondEnds: number[] = [];
  /** The groups of connected nodes, largest first. */
  sides: readonly (readonly string[])[];
  readonly ring: Ring;
  readonly #simulation: SdkSimulation;
  readonly #clients = new Map<string, Client>();
  /** Clients that never retry. */
  readonly #singleAttemptClients = new Map<string, Client>();
  readonly #samples = new Map<string, LiveSample>();
  #network: Network = { delayMs: () => 0 };
  #nowMs = (): number => 0;
  #stretch = 1;

  constructor(
    readonly nodes: readonly string[],
    private readonly policy: Policy,
  ) {
    const network = { delayMs: 0, drop: 0, duplicate: 0, lostWithLink: 0, ordered: true, byKey: false };
    const disk = { writeMs: 0, readMs: 0, segmentBytes: 1 << 20 };
    const plan = { nodes, network, disk, counterfactualShare: 1 };
    this.#simulation = new SdkSimulation(1, policy, plan, this.ledger.observer);
    this.#nowMs = () => this.#simulation.clock.monotonicMs();
    this.sides = [nodes];
    this.ring = new Ring({ nodes, replicas: 3 });
    this.#updateNetwork();
  }

  /** The number of the current second. */
  get second(): number {
    return Math.floor(this.#nowMs() / 1_000);
  }

  /** Connects the clients and a console, and advances the simulation until `body` has finished. */
  async run<T>(body: (console: Console) => Promise<T>): Promise<T> {
    let result: T;
    await this.#simulation.run(async (simulation) => {
      const link = (request: Request, direction: string): number => {
        if (direction === 'request') this.ledger.arrives(request, this.#nowMs() + CLIENT_DELAY_MS);
        return CLIENT_DELAY_MS;
      };
      for (const node of this.nodes) {
        this.#clients.set(node, await simulation.connectThrough(node, CLIENT, link));
        this.#singleAttemptClients.set(
          node,
          await simulation.connectThrough(node, { ...CLIENT, retryBudget: { tokens: 0, refund: 0 } }, link),
        );
      }
      this.#clients.set('failover', await simulation.connect(link, { ...CLIENT, preferNodes: ['n1'] }));
      await simulation.sleep((this.second + 3) * 1_000 + CONSOLE_OFFSET_MS - this.#nowMs());
      const console = this.#startConsole();
      // Continue just after each of the console's summaries.
      await simulation.sleep(1);
      result = await body(console);
    });
    return result!;
  }

  /** Performs the actions, and resolves once the console has summarized their second. */
  async play(actions: readonly Action[]): Promise<void> {
    const { second } = this;
    const calls = actions.map(async (action) => {
      await this.#simulation.sleep(action[0]);
      await this.#perform(action);
      if (this.second !== second) throw new Error(`a call outlasted its second: ${action.join(' ')}`);
    });
    await Promise.all([...calls, this.#simulation.sleep(1_000)]);
  }

  /** Starts the demo load with the console's next summary, so that its seconds end with those of all traffic. */
  async startDemoLoad(console: Console, settings: LoadSettings): Promise<void> {
    const second = (): void => void this.demoSecondEnds.push(this.demoCalls.length);
    this.#simulation.clock.setTimer(999, () => console.listen({ view: () => undefined, second }));
    await this.play([]);
    await console.control({ do: 'load', settings });
  }

  /** Multiplies the delay of every link. */
  stretchLinks(factor: number): void {
    this.#stretch = factor;
    this.#updateNetwork();
  }

  /** Closes the links between the sides, and restores all others. */
  partition(...sides: (readonly string[])[]): void {
    const { network } = this.#simulation.cluster;
    this.sides = sides;
    this.#updateNetwork();
    network.healAll();
    for (const from of this.nodes)
      for (const to of this.nodes.filter((node) => this.#network.delayMs(from, node) === Infinity)) {
        network.cut(`${from}>${to}`, false);
        network.loseLink(from, to);
      }
  }

  #updateNetwork(): void {
    const [stretch, sides] = [this.#stretch, this.sides];
    const distanceMs = (from: string, to: string): number => {
      const [a, b] = [this.nodes.indexOf(from), this.nodes.indexOf(to)];
      // All pairs differ, a detour is never faster, and no sum of delays falls on the bound of a histogram bucket.
      return a === b ? 0 : stretch * (7.0031 + 2.3017 * (a + b) + 1.1071 * a * b);
    };
    this.#simulation.cluster.network.options.distanceMs = distanceMs;
    this.#network = {
      delayMs: (from, to) =>
        sides.some((side) => side.includes(from) && side.includes(to)) ? distanceMs(from, to) : Infinity,
    };
  }

  #startConsole(): Console {
    const { cluster, clock, random } = this.#simulation;
    const admin = new ScriptedCluster();
    admin.policyNow = this.policy;
    admin.nodes = this.nodes.map((id) => ({ id, address: id }));
    admin.live = () =>
      buildClusterStats(this.nodes.map((node) => ({ address: node, node, sample: this.#samples.get(node) })));
    admin.caller = (node) => this.#demoClient(node);
    const console = new Console({ ...depsFor(admin, clock), random: () => random.unit(), isStandalone: true });
    const onSample = (sample: LiveSample): void => {
      this.#samples.set(sample.node, sample);
      console.addSample(sample);
    };
    for (const { live } of cluster.nodes) live!.watch({ isDrained: () => true, onSample, onEnd: () => undefined });
    return console;
  }

  async #perform([, client, operation, key, level]: Action): Promise<void> {
    const startMs = this.#nowMs();
    // Retried gets would exceed the nodes' sampling limit.
    const db = (operation === 'get' ? this.#singleAttemptClients : this.#clients).get(client)!;
    const error = await OPERATIONS[operation](db, key, level).then(() => undefined, errorOf);
    const route = client === 'failover' ? this.#nodesAsked(key, startMs) : [client];
    this.ledger.calls.push({
      node: route.at(-1)!,
      failedOverFrom: route.at(-2),
      row: operation === 'commit' ? 'commits' : operation === 'snapshot' ? 'snapshots' : level,
      kind: operation === 'scan' ? 'scan' : operation === 'get' || operation === 'snapshot' ? 'read' : 'write',
      key,
      startMs,
      endMs: this.#nowMs(),
      error,
    });
  }

  #nodesAsked(key: string, sinceMs: number): string[] {
    return this.ledger.attempts.filter((one) => one.key === key && one.startMs > sinceMs).map(({ node }) => node);
  }

  /** The demo load writes each value once, so a value identifies its write. */
  #demoClient(node: string): PinnedClient {
    const db = this.#singleAttemptClients.get(node)!;
    const record = async <R extends { readonly receipt: Receipt; readonly value?: unknown }>(
      call: Pick<Call, 'key' | 'row' | 'kind' | 'version'>,
      result: Promise<R>,
    ): Promise<R> => {
      const startMs = this.#nowMs();
      try {
        const { receipt, value } = await result;
        const version = call.version ?? (value as string | undefined);
        this.demoCalls.push({ ...call, node, startMs, endMs: this.#nowMs(), receipt, version });
      } catch (error) {
        this.demoCalls.push({ ...call, node, startMs, endMs: this.#nowMs(), error: errorOf(error) });
      }
      return result;
    };
    return {
      node,
      get: (key, options) => record({ key, row: options.level!, kind: 'read' }, db.get(key, options)),
      put: (key, value, options) =>
        record({ key, row: options.level!, kind: 'write', version: value as string }, db.put(key, value, options)),
    };
  }
}

function errorOf(error: unknown): Call['error'] {
  if (error instanceof FulcrumError) return failureOf(error.code);
  throw error;
}
