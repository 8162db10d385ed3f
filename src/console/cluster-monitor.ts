/**
 * Builds the cluster view by polling nodes, processes and proxies. Polling also detects faults that were injected or
 * removed by another console or by the CLI.
 */
import type { Policy } from '../core/policy.js';
import type { ClusterSummary, ConflictView, ConsoleView, LinkView, NodeUsage, NodeView } from './api.js';
import { FaultTimeline, type SeenFault } from './fault-timeline.js';
import { LinkFaultSummary } from './link-fault-summary.js';
import type { ConsoleClock, ConsoleCluster, ConsoleNode, LinkFault, NodeObservation, PolicyStatus } from './ports.js';
import { withZoneNames, zonesOf } from './zones.js';

const CONFLICTS_SHOWN = 20;

/** Operator actions that this console has in progress. */
export interface PendingActions {
  /** Nodes that are being started. */
  readonly starting: ReadonlySet<string>;
  readonly policyWanted: Policy | undefined;
  /** The nodes that the operator last isolated. The page draws them apart for as long as the partition lasts. */
  readonly drawn: readonly string[];
}

type View = Pick<
  ConsoleView,
  'nodes' | 'zones' | 'links' | 'sides' | 'apart' | 'faults' | 'conflicts' | 'conflictCount'
> & { readonly cluster: Omit<ClusterSummary, 'isStandalone'> };

export class ClusterMonitor {
  readonly #nodeIds: readonly string[];
  readonly #zones: ReadonlyMap<string, readonly string[]>;
  readonly #timeline: FaultTimeline;
  readonly #nodes = new LatestResult<readonly NodeObservation[]>([]);
  readonly #linkFaults = new LatestResult<readonly LinkFault[]>([]);
  readonly #nodeFaults = new LatestResult<ReadonlyMap<string, string>>(new Map());
  readonly #usage = new LatestResult<ReadonlyMap<string, NodeUsage>>(new Map());
  readonly #policy = new LatestResult<PolicyStatus | undefined>(undefined);
  readonly #ledger = new LatestResult<{ readonly conflicts: readonly ConflictView[]; readonly count: number }>({
    conflicts: [],
    count: 0,
  });

  constructor(
    private readonly cluster: ConsoleCluster,
    clock: ConsoleClock,
    private readonly pendingActions: PendingActions,
  ) {
    this.#nodeIds = cluster.nodes.map(({ id }) => id);
    this.#zones = zonesOf(cluster.nodes);
    this.#timeline = new FaultTimeline(clock);
  }

  /** Polls the fast-changing state: nodes and links. */
  async pollNodesAndLinks(): Promise<void> {
    const { observer, links } = this.cluster;
    await Promise.all([
      this.#nodes.ask(() => observer.observe()),
      ...(links === undefined ? [] : [this.#linkFaults.ask(() => links.observe())]),
    ]);
    this.#timeline.observe(this.#faults());
  }

  /** Polls the slow-changing state: policy, resource use, conflict ledger, and clock and disk faults. */
  async pollDetails(): Promise<void> {
    const { operator } = this.cluster;
    const before = this.#policy.value?.policy;
    await Promise.all([
      this.#policy.ask(() => operator.policy()),
      this.#usage.ask(() => operator.usage().catch(() => new Map())),
      this.#ledger.ask(() => operator.conflicts(CONFLICTS_SHOWN)),
      this.#nodeFaults.ask(() => this.#pollNodeFaults()),
    ]);
    const after = this.#policy.value?.policy;
    const isExternalChange = before !== undefined && after !== before && this.pendingActions.policyWanted === undefined;
    // Mark a policy change made outside this console on the charts, even if it finished between two polls.
    this.#timeline.observe([...this.#faults(), ...(isExternalChange ? [policyChange(after!)] : [])]);
  }

  view(): View {
    const { name, replicas, nodes, links, processes } = this.cluster;
    const faultSummary = new LinkFaultSummary(this.#nodeIds, this.#linkFaults.value);
    return {
      cluster: {
        name,
        replicas,
        policy: this.#policy.value?.policy ?? this.cluster.live().policy?.policy ?? 'PC/EC',
        policyDiffers: this.#policy.value?.policyDiffers ?? false,
        nodesByPolicy: this.#policy.value?.nodesByPolicy ?? {},
        settling: this.#isSettling,
        canCut: links !== undefined,
        canKill: processes !== undefined,
        canMonitor: nodes.length > 0,
      },
      nodes: nodes.map((node) => this.#nodeView(node, faultSummary)),
      zones: [...this.#zones].map(([zone, ids]) => ({ name: zone, nodes: ids, slowMs: faultSummary.slowMsOf(...ids) })),
      links: this.#nodeIds.flatMap((a, index) =>
        this.#nodeIds.slice(index + 1).map((b) => this.#linkView(a, b, faultSummary)),
      ),
      sides: faultSummary.sides,
      apart: faultSummary.apart(this.pendingActions.drawn),
      faults: this.#timeline.view(),
      conflicts: this.#ledger.value.conflicts,
      conflictCount: this.#ledger.value.count,
    };
  }

  get #isSettling(): boolean {
    return this.pendingActions.policyWanted !== undefined || this.#policy.value?.isSettled === false;
  }

  #faults(): SeenFault[] {
    const fault = (label: string): SeenFault => ({ kind: 'fault', label });
    const { policyWanted } = this.pendingActions;
    const processes = ['down', 'paused'].flatMap((state) => {
      const ids = this.#nodes.value.filter((node) => node.state === state).map(({ id }) => id);
      return withZoneNames(ids, this.#zones).map((name) => `${name} ${state}`);
    });
    return [
      ...new LinkFaultSummary(this.#nodeIds, this.#linkFaults.value, this.#zones).labels().map(fault),
      ...processes.map(fault),
      // The label of a clock-drift fault changes on every poll, so identify the fault by the fixed `about` string
      // instead.
      ...[...this.#nodeFaults.value].map(([id, text]) => ({ ...fault(`${id}: ${text}`), about: `inside ${id}` })),
      ...(this.#isSettling ? [policyChange(policyWanted ?? this.#policy.value!.policy)] : []),
    ];
  }

  /** Fetches clock and disk faults, skipping nodes that are known to be unresponsive. */
  async #pollNodeFaults(): Promise<ReadonlyMap<string, string>> {
    const away = this.#nodes.value
      .filter(({ state }) => ['down', 'paused', 'silent'].includes(state))
      .map(({ id }) => id);
    const description = await Promise.all(
      this.#nodeIds
        .filter((id) => !away.includes(id))
        .map(async (id) => [id, await this.cluster.observer.inside(id).catch(() => undefined)] as const),
    );
    return new Map(description.flatMap(([id, text]) => (text === undefined ? [] : [[id, text] as const])));
  }

  #nodeView({ id, address, zone }: ConsoleNode, links: LinkFaultSummary): NodeView {
    const seen = this.#nodes.value.find((node) => node.id === id);
    const isUnreachable = seen === undefined || seen.state === 'down' || seen.state === 'silent';
    const state = isUnreachable && this.pendingActions.starting.has(id) ? 'starting' : (seen?.state ?? 'silent');
    const inside = this.#nodeFaults.value.get(id);
    return {
      ...this.#usage.value.get(id),
      id,
      zone,
      address,
      pid: seen?.pid ?? null,
      state,
      reason: seen?.reason,
      slowMs: links.slowMsOf(id),
      inside,
    };
  }

  #linkView(a: string, b: string, links: LinkFaultSummary): LinkView {
    const fault = links.between(a, b);
    const seen = (from: string, to: string) =>
      this.#nodes.value.find(({ id }) => id === from)?.peers.find((peer) => peer.id === to);
    const [there, back] = [seen(a, b), seen(b, a)];
    const isHeard = there?.reachable === true && back?.reachable === true;
    const state = fault?.isCut === true ? 'cut' : fault !== undefined ? 'hurt' : isHeard ? 'up' : 'lost';
    return { a, b, state, roundTripMs: there?.roundTripMs ?? back?.roundTripMs, fault: fault?.text };
  }
}

function policyChange(policy: Policy): SeenFault {
  return { kind: 'policy', label: `policy → ${policy}` };
}

/** Holds the latest result of a repeated query whose calls may overlap. */
class LatestResult<T> {
  #lastStartedQuery = 0;
  #lastAppliedQuery = 0;

  constructor(public value: T) {}

  /** Runs the query. Keeps the previous value if the query fails or a later call has already finished. */
  async ask(question: () => Promise<T>): Promise<void> {
    const turn = (this.#lastStartedQuery += 1);
    const answer = await question().then(
      (value) => ({ value }),
      () => undefined,
    );
    if (answer === undefined || turn < this.#lastAppliedQuery) return;
    this.#lastAppliedQuery = turn;
    this.value = answer.value;
  }
}
