/** Applies operator actions to the cluster and records them in the event feed. */
import { invalidArgument } from '../core/errors.js';
import type { Policy } from '../core/policy.js';
import { unreachedText } from '../core/live/policy-agreement.js';
import type { Control, ProcessAction, ZoneControl } from './api.js';
import type { PendingActions } from './cluster-monitor.js';
import type { EventFeed } from './event-feed.js';
import type { ConsoleCluster, LinkFaults, ProcessFaults } from './ports.js';
import { appliesTo, changeZoneLinks, nodesInZone } from './zones.js';

interface ControlsDeps {
  readonly cluster: ConsoleCluster;
  readonly eventFeed: EventFeed;
  /** Refreshes the cluster view. */
  readonly refresh: () => Promise<void>;
}

/**
 * Runs operator actions, such as cutting a link or killing a node. Each resolves once it has taken effect, or rejects
 * with a FulcrumError.
 */
export class Controls implements PendingActions {
  readonly starting = new Set<string>();
  policyWanted: Policy | undefined;
  drawn: readonly string[] = [];

  constructor(private readonly deps: ControlsDeps) {}

  async perform(control: Exclude<Control, { readonly do: 'load' | 'spike' | `tour${string}` }>): Promise<void> {
    if ('zone' in control) return this.#performOnZone(control);
    switch (control.do) {
      case 'cut':
        await this.requireLinks().cut(control.a, control.b);
        return this.#recordAction(`link ${control.a}—${control.b} cut`);
      case 'mend':
        await this.requireLinks().restore(control.a, control.b);
        return this.#recordAction(`link ${control.a}—${control.b} restored`);
      case 'slow':
        await this.requireLinks().slow(control.node, control.ms);
        return this.#recordAction(
          `every link of ${control.node} ${control.ms > 0 ? `+${control.ms} ms` : 'at full speed'}`,
        );
      case 'partition':
        return this.isolate(control.apart);
      case 'kill':
      case 'pause':
      case 'stutter':
      case 'resume':
      case 'restart':
        return this.#performOnProcesses(control.do, [control.node], control.node);
      case 'heal':
        return this.heal();
      case 'policy':
        return this.changePolicy(control.policy);
    }
  }

  async isolate(apart: readonly string[]): Promise<void> {
    const { nodes } = this.deps.cluster;
    // Isolating all nodes together leaves no other side, so treat it as no partition.
    this.drawn = apart.length === nodes.length ? [] : apart;
    await this.requireLinks().isolate(this.drawn);
    const rest = nodes.map(({ id }) => id).filter((id) => !this.drawn.includes(id));
    this.#recordAction(
      this.drawn.length === 0 ? 'no link is cut' : `partition: ${this.drawn.join(' ')} | ${rest.join(' ')}`,
    );
  }

  /** Removes all faults, including those injected outside this console. */
  async heal(): Promise<void> {
    const { cluster } = this.deps;
    const processes = this.#requireProcesses();
    const nodes = await cluster.observer.observe();
    const down = nodes.filter(({ id, state }) => state === 'down' && !this.starting.has(id)).map(({ id }) => id);
    await this.#whileStarting(down, () => processes.heal());
    this.#recordAction('all faults removed');
  }

  async changePolicy(policy: Policy): Promise<void> {
    const { cluster, refresh } = this.deps;
    this.policyWanted = policy;
    try {
      const unreached = await cluster.operator.changePolicy(policy);
      await refresh();
      this.#recordAction(`policy changed to ${policy}${unreached.length > 0 ? `: ${unreachedText(unreached)}` : ''}`);
    } finally {
      this.policyWanted = undefined;
    }
  }

  /** Returns the link controls. Throws INVALID_ARGUMENT if the cluster has no fault-injection proxies. */
  requireLinks(): LinkFaults {
    const { links, processes, nodes } = this.deps.cluster;
    if (links !== undefined) return links;
    if (processes?.nodes.length !== nodes.length)
      throw invalidArgument('Link faults need a local cluster and its cluster file. Nothing was done.');
    throw invalidArgument('Link faults are not enabled for this cluster. Start it with: fulcrum up --chaos');
  }

  #requireProcesses(): ProcessFaults {
    const { processes } = this.deps.cluster;
    if (processes !== undefined) return processes;
    throw invalidArgument(
      "This console cannot control the nodes' processes. Nothing was done. For a local cluster, run: fulcrum console --cluster FILE",
    );
  }

  async #performOnZone(control: ZoneControl): Promise<void> {
    const { nodes, observer } = this.deps.cluster;
    if ('ms' in control || 'otherZone' in control)
      return this.#recordAction(await changeZoneLinks(this.requireLinks(), nodes, control));
    const inside = nodesInZone(nodes, control.zone);
    const affected = (await observer.observe()).filter(
      (node) => inside.includes(node.id) && appliesTo(control.do, node),
    );
    await this.#performOnProcesses(
      control.do,
      affected.map(({ id }) => id),
      `zone ${control.zone}`,
    );
  }

  async #performOnProcesses(what: ProcessAction, nodes: readonly string[], label: string): Promise<void> {
    const processes = this.#requireProcesses();
    const remote = nodes.find((id) => !processes.nodes.includes(id));
    if (remote !== undefined)
      throw invalidArgument(
        `Node ${remote} does not run from this console's folder. Nothing was done. Control it on its own machine.`,
      );
    await this.#whileStarting(what === 'restart' ? nodes : [], () =>
      Promise.all(nodes.map((node) => processes[what](node))),
    );
    this.#recordAction(
      `${label} ${{ kill: 'killed', pause: 'paused', stutter: 'stutters', resume: 'resumed', restart: 'restarted' }[what]}`,
    );
  }

  async #whileStarting(nodes: readonly string[], run: () => Promise<unknown>): Promise<void> {
    for (const node of nodes) this.starting.add(node);
    try {
      await run();
    } finally {
      for (const node of nodes) this.starting.delete(node);
    }
  }

  #recordAction(text: string): void {
    this.deps.eventFeed.done(text);
  }
}
