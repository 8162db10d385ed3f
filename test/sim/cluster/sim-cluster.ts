/** A single-threaded simulation of a cluster: machines, disks, clocks and the network. */
import type { Layout } from '../../../src/core/members/rebalance-plan.js';
import type { Membership } from '../../../src/core/placement/ring.js';
import { addressesOf } from '../../node/test-cluster.js';
import type { Observer } from '../checkers/observer.js';
import type { Plan } from '../plan/plan.js';
import { MicroStepScheduler } from './micro-step-scheduler.js';
import { Prng } from '../plan/prng.js';
import type { Scheduler } from './scheduler.js';
import { MachineClock } from './sim-clock.js';
import { SimDisk } from './sim-disk.js';
import { SimNetwork } from './sim-network.js';
import { SimNode, type MembershipView } from './sim-node.js';
import { TimingScheduler } from './timing-scheduler.js';
import { Violation } from '../checkers/violation.js';
import { MembershipRequests } from '../checkers/membership-requests.js';
import { CODECS, OBJECTS } from './wire.js';
import type { Zones } from '../../../src/core/placement/zones.js';

function firstLayout({ nodes, replicas }: Membership): Layout {
  return { nodes, replicas, addresses: addressesOf(nodes), goal: null, move: null };
}

/** Names another node, or none, every 250 ms. A third of the time, each node hears a different name. */
function forgedVote({ seed, nodes }: Plan, to: string, nowMs: number): string | undefined {
  const period = Math.floor(nowMs / 250);
  const shared = new Prng(seed, `vote ${period}`);
  return (shared.chance(1 / 3) ? new Prng(seed, `vote ${period} ${to}`) : shared).pick([...nodes, undefined]);
}

/** A run that exceeds this many events is reported as a livelock. Normal runs are hundreds of times shorter. */
const STEPS_MAX = 1_000_000;

export class SimCluster {
  readonly scheduler: Scheduler;
  readonly network: SimNetwork;
  readonly machines: readonly SimNode[];
  steps = 0;
  /** Nodes whose removal was requested, even if the request is not committed yet. */
  readonly leaving = new Set<string>();
  /** Nodes whose addition was requested, even if the request is not committed yet. */
  readonly joining = new Set<string>();
  readonly membershipRequests = new MembershipRequests();
  /** The zone with which each machine joins. */
  readonly zones: Zones | undefined;
  readonly #first: Layout;

  constructor(plan: Plan, observer: Observer) {
    const { seed, zoning } = plan;
    this.zones = zoning?.zones;
    const scheduler =
      plan.scheduler.kind === 'timing'
        ? new TimingScheduler()
        : new MicroStepScheduler(new Prng(seed, 'scheduler'), plan.scheduler.hurry);
    this.scheduler = scheduler;
    const wire = plan.codecs ? CODECS : OBJECTS;
    const network = new SimNetwork(scheduler, new Prng(seed, 'network'), { ...plan.network }, wire, observer);
    this.network = network;
    if (plan.forgesVotes) network.options.forgedVote = (to) => forgedVote(plan, to, scheduler.nowMs);
    const cluster = { nodes: plan.initialMembers ?? plan.nodes, replicas: plan.replicas, policy: plan.policy };
    const { segmentBytes, ...speed } = plan.disk;
    const diskOf = (name: string): SimDisk =>
      new SimDisk(name, scheduler, new Prng(seed, `disk/${name}`), { ...speed }, segmentBytes, observer);
    this.#first = firstLayout(cluster);
    this.machines = plan.nodes.map(
      (name) =>
        new SimNode({
          name,
          seed,
          cluster,
          zones: zoning?.isInitial === true ? zoning.zones : undefined,
          cacheBytesMax: plan.cacheBytesMax,
          settings: plan,
          createdKeysMax: plan.createdKeysMax ?? plan.scan?.createdKeysMax,
          graceMs: plan.graceMs,
          scheduler,
          network,
          observer,
          disk: diskOf(name),
          clock: new MachineClock(scheduler, plan.clockOffsetMs[name] ?? 0),
        }),
    );
  }

  /** The newest membership configuration known to any node. */
  get membershipView(): MembershipView {
    let latest = { epoch: 0, layout: this.#first };
    for (const { membershipView } of this.machines)
      if (membershipView !== undefined && membershipView.epoch > latest.epoch) latest = membershipView;
    return latest;
  }

  get layout(): Layout {
    return this.membershipView.layout;
  }

  /** Whether rebalancing has finished and no membership request is pending. */
  get isAtRest(): boolean {
    const { goal, move } = this.layout;
    return goal === null && move === null && !this.machines.some((machine) => machine.hasOpenChanges);
  }

  /**
   * Runs until rebalancing finishes. Like an operator, restarts any joining node that exited because of an earlier
   * removal.
   */
  runUntilRebalanced(untilMs: number): void {
    const ended = (): SimNode[] =>
      (this.layout.goal?.nodes ?? []).map((name) => this.node(name)).filter(({ host }) => host === undefined);
    do {
      for (const node of ended()) node.start();
      this.run(untilMs, () => this.isAtRest || ended().length > 0);
    } while (ended().length > 0 && this.scheduler.nowMs < untilMs);
  }

  /** The machines that should be running: members and joining nodes. */
  get wanted(): readonly SimNode[] {
    const members = this.nodes;
    return this.machines.filter((machine) => members.includes(machine) || this.joining.has(machine.name));
  }

  /** The machines that are currently cluster members. */
  get nodes(): readonly SimNode[] {
    const { addresses } = this.layout;
    return this.machines.filter(({ name }) => addresses[name] !== undefined);
  }

  node(name: string): SimNode {
    const node = this.machines.find((candidate) => candidate.name === name);
    if (node === undefined) throw new Error(`the simulated cluster has no node ${name}`);
    return node;
  }

  /** Runs one event. Returns false if no event is left. */
  step(): boolean {
    const event = this.scheduler.next();
    if (event === undefined) return false;
    this.steps += 1;
    if (this.steps > STEPS_MAX) throw new Violation('every run terminates', `${STEPS_MAX} steps`);
    event.run();
    for (const { fatal } of this.machines) if (fatal !== undefined) throw fatal;
    return true;
  }

  /** Runs events until `untilMs`, or until `done` returns true. */
  run(untilMs: number, done: () => boolean = () => false): void {
    while (this.scheduler.nowMs < untilMs && !done() && this.step());
  }

  allLinksUp(nodes = this.nodes): boolean {
    return nodes.every((a) => nodes.every((b) => a === b || this.network.isUp(a.name, b.name)));
  }

  /**
   * Whether the nodes consider each other reachable. This lags behind `allLinksUp`, because nodes wait before trusting
   * a link that has flapped.
   */
  allReachEachOther(): boolean {
    const { nodes } = this;
    return this.allLinksUp(nodes) && nodes.every((node) => node.reachesAll);
  }
}
