/** Runs real SDK clients against simulated nodes, three by default, in simulated time. */
import { setImmediate as flushPromises } from 'node:timers/promises';
import type { ClientOptions } from '../../../src/client/calls/options.js';
import type { Client } from '../../../src/client/client.js';
import { ProcessLoad } from '../../../src/client/process-load.js';
import { Ring } from '../../../src/core/placement/ring.js';
import type { Policy } from '../../../src/core/policy.js';
import type { Reply, Request } from '../../../src/core/requests/request.js';
import type { Clock, Timer } from '../../../src/ports/clock.js';
import type { LoadReport } from '../../../src/ports/kv.js';
import { opening } from '../../client/client-fixture.js';
import { FakeClock } from '../../client/fake-clock.js';
import { FakeCluster, type FakePipe } from '../../client/fake-cluster.js';
import type { Host, Scheduler, SimEvent } from '../cluster/scheduler.js';
import { EPOCH } from '../cluster/sim-clock.js';
import { SimCluster } from '../cluster/sim-cluster.js';
import type { SimNode } from '../cluster/sim-node.js';
import type { Plan } from '../plan/plan.js';
import { Prng } from '../plan/prng.js';
import { planOfScenario } from '../scenarios/scenario-plan.js';
import { NULL_OBSERVER, type Observer } from '../checkers/observer.js';

/** Returns how many milliseconds a message between a client and a node takes, or Infinity to lose it. */
type Link = (request: Request, direction: 'request' | 'reply' | 'report', node: string) => number;

/** The clock of the process that runs all clients. */
class ClientClock extends FakeClock implements Host {
  readonly dead = false;
  paused = false;
  readonly #kept: SimEvent[] = [];
  /** Set when client code has run. Only then must the simulation yield so that pending promise callbacks can run. */
  hasFired = true;

  constructor(private readonly scheduler: Scheduler) {
    super();
  }

  override physicalMicros(): number {
    return EPOCH + Math.round(this.scheduler.nowMs * 1_000);
  }

  override monotonicMs(): number {
    return this.scheduler.nowMs;
  }

  override setTimer(delayMs: number, run: () => void): Timer {
    const event = this.scheduler.atTime(delayMs, this, () => {
      this.hasFired = true;
      run();
    });
    return { cancel: () => void (event.cancelled = true) };
  }

  override defer(run: () => void): void {
    this.setTimer(0, run);
  }

  keep(event: SimEvent): void {
    this.#kept.push(event);
  }

  pause(): void {
    this.paused = true;
  }

  resume(): void {
    this.paused = false;
    for (const event of this.#kept.splice(0)) this.scheduler.again(event);
  }
}

const ignore = (): void => undefined;

export class SdkSimulation {
  readonly cluster: SimCluster;
  readonly random: Prng;
  readonly #clock: ClientClock;
  /** Whether the clients that connect from now on take the nodes for the Cassandra back end. */
  isExternal = false;
  readonly #transports: FakeCluster[] = [];
  /** The clients that, like plain gRPC callers, are not told which node is slow. */
  readonly #uninformed = new Set<FakeCluster>();
  readonly #processLoad: ProcessLoad;
  readonly #arrivalsMs = new Map<string, number>();
  /** Whether pings reach the nodes. Otherwise they are answered at once. */
  sendsPings = false;

  constructor(
    seed = 1,
    private readonly policy: Policy = 'PC/EC',
    overrides: Partial<Plan> = {},
    observer: Observer = NULL_OBSERVER,
  ) {
    const plan = planOfScenario(policy, ['n1', 'n2', 'n3'], 3);
    this.cluster = new SimCluster(
      { ...plan, seed, disk: { ...plan.disk, segmentBytes: 1 << 20 }, ...overrides },
      observer,
    );
    this.random = new Prng(seed, 'updates');
    this.#clock = new ClientClock(this.cluster.scheduler);
    this.#processLoad = new ProcessLoad(this.#clock);
    for (const node of this.cluster.nodes) {
      node.onSlowNode = (slowNode) => this.#announce(node.name, slowNode);
      node.start();
    }
    this.cluster.run(3_000, () => this.cluster.allReachEachOther());
  }

  /** The one-way delay of every message between the clients and a node, besides that of a client's own `Link`. */
  clientDelayMs = (_node: string): number => 0;

  /** The clients' clock. */
  get clock(): Clock {
    return this.#clock;
  }

  protected get clientProcess(): { pause(): void; resume(): void } {
    return this.#clock;
  }

  connect(link: Link = () => 1, options: ClientOptions = {}): Promise<Client> {
    return this.#connect(link, options, true);
  }

  /** Connects a client whose requests all arrive at one node, as behind a load balancer. */
  connectThrough(
    node: string,
    options: ClientOptions = {},
    link: Link = () => 1,
    learnsSlowNodes = true,
  ): Promise<Client> {
    return this.#connect(link, options, learnsSlowNodes, node);
  }

  #connect(link: Link, options: ClientOptions, learnsSlowNodes: boolean, through?: string): Promise<Client> {
    const { nodes, replicas } = this.cluster.layout;
    const transport = new FakeCluster(this.#clock, { policy: this.policy, nodes, replicas });
    this.#transports.push(transport);
    if (!learnsSlowNodes) this.#uninformed.add(transport);
    const deliver = (delayMs: number, run: () => void): void => {
      if (delayMs < Infinity) this.#clock.setTimer(delayMs, run);
    };
    const connection = `client ${this.#transports.length}`;
    const lastIds = new Map<FakePipe, number>();
    transport.reportsLoad = true;
    transport.isExternal = this.isExternal;
    transport.isStopped = (node) => this.cluster.node(through ?? node).host?.isStopped === true;
    if (this.sendsPings)
      transport.onPing = (pipe) =>
        this.#answerPing(pipe, this.cluster.node(through ?? transport.nodeAt(pipe.address)!));
    transport.script = (node, request) => {
      const { pipe, sent } = transport.received.findLast((one) => one.request === request)!;
      const target = this.cluster.node(through ?? node);
      const onLoad = (report: LoadReport): void => {
        const lastId = lastIds.get(pipe)!;
        this.#travel(target.name, 'out', () =>
          deliver(link(request, 'report', node), () => pipe.report(report, lastId)),
        );
      };
      const caller = {
        client: connection,
        connection: `${connection} to ${node}`,
        onLoad,
      };
      const answer = (reply: Reply): void =>
        this.#travel(target.name, 'out', () =>
          deliver(link(request, 'reply', node), () => pipe.answer(sent, reply, this.spend(reply))),
        );
      const arrive = (): void => {
        lastIds.set(pipe, sent.id);
        target.execute(request, answer, caller);
      };
      this.#travel(target.name, 'in', () => deliver(link(request, 'request', node), () => this.arrive(target, arrive)));
      return undefined;
    };
    const deps = { processLoad: this.#processLoad };
    return opening({ clock: this.#clock, cluster: transport, deps }, undefined, options, this.random);
  }

  /** Sends a message between the clients and a node, behind the earlier ones in the same direction. */
  #travel(node: string, direction: 'in' | 'out', run: () => void): void {
    const { nowMs } = this.cluster.scheduler;
    const arrivalMs = Math.max(nowMs + this.clientDelayMs(node), this.#arrivalsMs.get(node + direction) ?? 0);
    this.#arrivalsMs.set(node + direction, arrivalMs);
    if (arrivalMs === nowMs) run();
    else this.#clock.setTimer(arrivalMs - nowMs, run);
  }

  #announce(node: string, slowNode: string | undefined): void {
    const announce = (): void => {
      for (const transport of this.#transports) {
        if (this.#uninformed.has(transport) || transport.pipeTo(node).isClosed) continue;
        transport.slowNodes.set(node, slowNode);
        transport.announce(node);
      }
    };
    this.#travel(node, 'out', () => this.#clock.setTimer(1, announce));
  }

  /** Makes pings travel to the nodes, so that clients notice a slow link or a frozen node. */
  #answerPing(pipe: FakePipe, node: SimNode): void {
    const answer = (): void => {
      const { lagMs } = node;
      this.#travel(node.name, 'out', () => this.#clock.setTimer(1, () => pipe.events.echoed([], undefined, lagMs)));
    };
    this.#travel(node.name, 'in', () => this.cluster.scheduler.after(1, node.host, answer));
  }

  /** Delivers a client's request to a node. */
  arrive(_node: SimNode, execute: () => void): void {
    execute();
  }

  /** Charges the clients' process for making a call, failing one, or handling a reply. Returns the time. */
  spend(_work: 'call' | 'failure' | Reply): number {
    return 0;
  }

  replicasOf(key: string): readonly string[] {
    return new Ring(this.cluster.layout).replicasOf(key);
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.#clock.setTimer(ms, resolve));
  }

  /** Resolves once `condition` holds. */
  async until(condition: () => boolean): Promise<void> {
    while (!condition()) await this.sleep(5);
  }

  /** Stops a node gracefully, and then closes the clients' connections to it. */
  async stop(name: string): Promise<void> {
    const node = this.cluster.node(name);
    const stopped = node.stop();
    await this.until(() => !node.running);
    await stopped;
    for (const transport of this.#transports) {
      transport.down.add(name);
      transport.pipeTo(name).lose('the node has stopped');
    }
  }

  /** Starts a stopped node, and resolves once it is ready. */
  async start(name: string): Promise<void> {
    const node = this.cluster.node(name);
    node.start();
    await this.until(() => node.running);
    for (const transport of this.#transports) {
      transport.down.delete(name);
      transport.incarnations.set(name, this.random.hex64());
    }
    await this.until(() => node.isReady);
  }

  /** Advances the simulation until `body` has finished. */
  async run(body: (simulation: SdkSimulation) => Promise<void>): Promise<void> {
    const state = { isDone: false };
    const result = body(this).finally(() => (state.isDone = true));
    result.catch(ignore);
    do {
      if (this.#clock.hasFired) await flushPromises();
      this.#clock.hasFired = false;
    } while (!state.isDone && this.cluster.step());
    return result;
  }
}

export const increment = (n = 0): number => n + 1;

export function append(item: string): (list?: string[]) => string[] {
  return (list = []) => [...list, item];
}
