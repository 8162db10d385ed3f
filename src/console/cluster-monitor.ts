/**
 * Builds the cluster view by polling nodes, processes and proxies. Polling also detects faults that were injected or
 * removed by another console or by the CLI.
 */
import { livePolicyAgreement } from '../core/live/cluster-stats.js';
import { slowNodeLines } from '../core/live/slow-node-report.js';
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
  'nodes' | 'slowNode' | 'zones' | 'links' | 'sides' | 'apart' | 'faults' | 'conflicts' | 'conflictCount'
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
  readonly #ledger = new LatestResult<
    { readonly conflicts: readonly ConflictView[]; readonly count: number } | undefined
  >(undefined);
  #lastKnownPolicy: Policy | undefined;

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
    const before = this.#lastKnownPolicy;
    await Promise.all([
      this.#policy.ask(() => operator.pollPolicy().catch(() => undefined)),
      this.#usage.ask(() => operator.usage().catch(() => new Map())),
      this.#ledger.ask(() => operator.conflicts(CONFLICTS_SHOWN).catch(() => undefined)),
      this.#nodeFaults.ask(() => this.#pollNodeFaults()),
    ]);
    const after = this.#policy.value?.policy ?? this.#lastKnownPolicy;
    this.#lastKnownPolicy = after;
    const isExternalChange = before !== undefined && after !== before && this.pendingActions.policyWanted === undefined;
    // Mark a policy change made outside this console on the charts, even if it finished between two polls.
    this.#timeline.observe([...this.#faults(), ...(isExternalChange ? [policyChange(after!)] : [])]);
  }

  view(): View {
    const { nodes } = this.cluster;
    const faultSummary = new LinkFaultSummary(this.#nodeIds, this.#linkFaults.value);
    const { slowNode } = this.cluster.live();
    return {
      cluster: this.#summary(),
      nodes: nodes.map((node) => ({ ...this.#nodeView(node, faultSummary), isSlow: node.id === slowNode?.node })),
      slowNode: slowNode && { ...slowNode, text: slowNodeLines(slowNode).join(' ') },
      zones: [...this.#zones].map(([zone, ids]) => ({ name: zone, nodes: ids, slowMs: faultSummary.slowMsOf(...ids) })),
      links: this.#nodeIds.flatMap((a, index) =>
        this.#nodeIds.slice(index + 1).map((b) => this.#linkView(a, b, faultSummary)),
      ),
      sides: faultSummary.sides,
      apart: faultSummary.apart(this.pendingActions.drawn),
      faults: this.#timeline.view(),
      conflicts: this.#ledger.value?.conflicts ?? [],
      conflictCount: this.#ledger.value?.count ?? null,
    };
  }

  #summary(): View['cluster'] {
    const { name, replicas, nodes, links, processes } = this.cluster;
    const status = this.#policyStatus;
    return {
      name,
      replicas: status === undefined ? null : replicas,
      policy: status?.policy ?? null,
      policyDiffers: status?.policyDiffers ?? false,
      nodesByPolicy: status?.nodesByPolicy ?? {},
      settling: this.#isSettling,
      canCut: links !== undefined,
      canKill: processes !== undefined,
      canMonitor: nodes.length > 0,
    };
  }

  /** Falls back to the live statistics, which still arrive from nodes that are too busy to answer a poll in time. */
  get #policyStatus(): PolicyStatus | undefined {
    if (this.#policy.value !== undefined) return this.#policy.value;
    const live = this.cluster.live();
    return live.policy && { policy: live.policy.policy, isSettled: live.policy.settled, ...livePolicyAgreement(live) };
  }

  get #isSettling(): boolean {
    return this.pendingActions.policyWanted !== undefined || this.#policyStatus?.isSettled === false;
  }

  #faults(): SeenFault[] {
    const fault = (label: string): SeenFault => ({ kind: 'fault', label });
    const { policyWanted } = this.pendingActions;
    const nextPolicy = this.#isSettling ? (policyWanted ?? this.#policyStatus?.policy) : undefined;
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
      ...(nextPolicy === undefined ? [] : [policyChange(nextPolicy)]),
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

  #nodeView({ id, address, shownAddress, zone }: ConsoleNode, links: LinkFaultSummary): NodeView {
    const seen = this.#nodes.value.find((node) => node.id === id);
    const isUnreachable = seen === undefined || seen.state === 'down' || seen.state === 'silent';
    const state = isUnreachable && this.pendingActions.starting.has(id) ? 'starting' : (seen?.state ?? 'silent');
    const inside = this.#nodeFaults.value.get(id);
    return {
      ...this.#usage.value.get(id),
      id,
      zone,
      address: shownAddress ?? address,
      canKill: this.cluster.processes?.nodes.includes(id) === true,
      pid: seen?.pid ?? null,
      state,
      reason: seen?.reason,
      isStuttering: seen?.isStuttering,
      slowMs: links.slowMsOf(id),
      inside,
    };
  }

  #linkView(a: string, b: string, links: LinkFaultSummary): LinkView {
    const fault = links.between(a, b);
    const seen = (from: string, to: string): NodeObservation['peers'][number] | undefined => {
      const peers = this.#nodes.value.find(({ id }) => id === from)?.peers ?? [];
      return peers.length === 0 ? undefined : (peers.find(({ id }) => id === to) ?? { id: to, reachable: false });
    };
    const [there, back] = [seen(a, b), seen(b, a)];
    const ends = new Set([there?.reachable, back?.reachable]);
    const reported = ends.has(false) ? 'lost' : ends.has(undefined) ? 'unknown' : 'up';
    const state = fault === undefined ? reported : fault.isCut ? 'cut' : 'hurt';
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
