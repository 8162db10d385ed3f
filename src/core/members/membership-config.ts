/**
 * The membership configuration and its transitions (docs/protocol.md rule 18). A voter is identified by its node id and
 * WAL id. The configuration is stored as JSON, so its property names are part of the disk format.
 */
import { hasMajoritiesWithout } from './data-loss-estimate.js';
import {
  intermediateStepProblem,
  withNextPhase,
  withStepCancelled,
  withCopyRestarted,
  withChange,
  withRemovalFirst,
  type Layout,
  type LayoutChange,
} from './rebalance-plan.js';
import { withInitialPlacement } from './placement-steps.js';

export interface VoterId {
  readonly node: string;
  /** The id of the node's WAL. */
  readonly log: string;
}

/**
 * The cluster's membership configuration. The field comments name invariants, which a node asserts on each
 * configuration that it derives (config-invariants.ts).
 */
export interface MembershipConfig {
  /**
   * Increases with every change (`epoch-never-decreases`), by one unless a loss is accepted (`epoch-advances-by-one`).
   * The highest epoch wins. Peer requests and replies are valid in one epoch only.
   */
  readonly epoch: number;
  /** The node that is recovering from possible data loss and cannot vote yet, if any. */
  readonly learner: VoterId | null;
  /** The current WAL id of each node whose original WAL was replaced. */
  readonly logs: Readonly<{ [node: string]: string }>;
  /** In a cluster without zones, null until the first change to the nodes or the replication factor. */
  readonly layout: Layout | null;
  /**
   * Set before the first transaction, so that a backup knows whether to track them (rule T13). Every transition keeps it
   * (`transactions-stay-enabled`).
   */
  readonly transactions?: true | undefined;
}

/** `automatic`: the first transaction enables them. Only a node of release 0.6.0 reports `disabled`. */
export type TransactionStatus = 'enabled' | 'automatic' | 'disabled';

export function withTransactions(config: MembershipConfig): MembershipConfig {
  return config.transactions ? config : { ...config, epoch: config.epoch + 1, transactions: true };
}

/** The membership configuration of a new cluster. */
export const INITIAL_MEMBERSHIP_CONFIG: MembershipConfig = { epoch: 1, learner: null, logs: {}, layout: null };

/** Whether the cluster started on empty disks, and has not changed since, except that it may have transactions. */
export function isFoundingConfig({ epoch, transactions }: MembershipConfig): boolean {
  return epoch === INITIAL_MEMBERSHIP_CONFIG.epoch + (transactions ? 1 : 0);
}

/**
 * Returns the configuration of a new cluster. Zones are stored in it from the start, so that a later edit of the
 * cluster file cannot change where a node looks for keys (rule 23a).
 */
export function initialConfigOf(cluster: Omit<Layout, 'goal' | 'move'>): MembershipConfig {
  if (cluster.zones === undefined) return INITIAL_MEMBERSHIP_CONFIG;
  const layout = { ...withInitialPlacement(cluster), addresses: cluster.addresses, goal: null, move: null };
  return { ...INITIAL_MEMBERSHIP_CONFIG, layout };
}

/** The placeholder WAL id of a node whose data was declared lost, or whose vote was revoked (rule 18j). */
const LOST_WAL_ID = '0'.repeat(16);

/** Returns the nodes that were declared lost and have not recovered since. */
export function lostNodesIn({ logs }: MembershipConfig): readonly string[] {
  return Object.keys(logs).filter((node) => logs[node] === LOST_WAL_ID);
}

/**
 * Declares the data of the `lost` nodes gone (rule 18i). They recover from the survivors like nodes with new disks.
 *
 * @param kept - the node that handles the request, which is trusted even if it may have lost data
 * @param jump - a large random epoch increment, so that the result differs from any concurrent declaration and exceeds
 * any epoch that the lost nodes reached
 */
export function withLossAccepted(
  config: MembershipConfig,
  lost: readonly string[],
  kept: VoterId,
  jump: number,
): MembershipConfig {
  const logs = {
    ...config.logs,
    [kept.node]: kept.log,
    ...Object.fromEntries(lost.map((node) => [node, LOST_WAL_ID])),
  };
  const layout = config.layout && withStepCancelled(config.layout);
  return { ...config, epoch: config.epoch + jump, learner: null, logs, layout };
}

/**
 * Marks a node as the learner: a non-voting member that is recovering its data. Returns undefined if another node is
 * recovering or this one stores no keys.
 */
export function withLearner(config: MembershipConfig, learner: VoterId): MembershipConfig | undefined {
  // Ignore a duplicate or delayed request. A node that loses data again comes back with a new WAL id.
  if (isLearning(config, learner) || isRecoveredVoter(config, learner)) return config;
  if (config.learner !== null && config.learner.node !== learner.node) return undefined;
  if (config.layout !== null && !storesKeys(config.layout, learner.node)) return undefined;
  // Data recovery takes priority: suspend the rebalance until the recovering node can vote again.
  const layout = config.layout && withStepCancelled(config.layout);
  return { ...config, epoch: config.epoch + 1, learner, layout };
}

/** Whether the node stores keys now or will after the pending changes. */
function storesKeys({ nodes, move, goal }: Layout, node: string): boolean {
  return [nodes, move?.to.nodes, goal?.nodes].some((those) => those?.includes(node) === true);
}

/** Promotes the learner to voter. Returns undefined if this WAL belongs to neither the learner nor a voter. */
export function withVoter(config: MembershipConfig, { node, log }: VoterId): MembershipConfig | undefined {
  if (isLearning(config, { node, log }))
    return { ...config, epoch: config.epoch + 1, learner: null, logs: { ...config.logs, [node]: log } };
  if (config.logs[node] !== log) return undefined;
  return hasStaleLearnerEntry(config, { node, log }) ? { ...config, epoch: config.epoch + 1, learner: null } : config;
}

/**
 * Whether this voter is wrongly listed as a learner (non-voting), because a request sent before its restart arrived
 * late (rule 18f).
 */
export function hasStaleLearnerEntry({ learner, logs }: MembershipConfig, { node, log }: VoterId): boolean {
  return learner?.node === node && learner.log !== log && logs[node] === log;
}

/** Whether the node has finished recovery and votes with this replacement WAL. */
export function isRecoveredVoter({ logs }: MembershipConfig, { node, log }: VoterId): boolean {
  return logs[node] === log;
}

export function isLearning({ learner }: MembershipConfig, { node, log }: VoterId): boolean {
  return learner?.node === node && learner.log === log;
}

/**
 * Returns the configuration with a membership change requested, or an error message.
 *
 * @param layout - the initial layout, used if the membership has never changed
 * @param answers - whether a node is currently responsive
 */
export function withMemberChange(
  config: MembershipConfig,
  layout: Layout,
  change: LayoutChange,
  answers: (node: string) => boolean,
): MembershipConfig | string {
  const [present, lost] = [config.layout ?? layout, lostNodesIn(config)];
  const asked = withChange(present, change, lost);
  if (typeof asked === 'string') return asked;
  const leaving = change.kind === 'remove' ? change.node : undefined;
  // If the node being removed is the learner (a node recovering its data), cancel its recovery, which would block the
  // rebalance. The node restarts recovery if it is alive and still stores keys.
  const learner = config.learner?.node === leaving ? null : config.learner;
  const next =
    leaving === undefined || learner !== null || answers(leaving) ? asked : withRemovalFirst(asked, leaving, lost);
  if (next === present && learner === config.learner) return config;
  return { ...config, epoch: config.epoch + 1, learner, layout: next };
}

/** Starts the next rebalance phase. Returns undefined if none is pending or a learner is recovering. */
export function withNextStep(config: MembershipConfig): MembershipConfig | undefined {
  const { layout, learner } = config;
  if (layout === null || learner !== null || (layout.goal === null && layout.move === null)) return undefined;
  const next = withNextPhase(layout, lostNodesIn(config));
  // A new node may reuse the id of a lost node that was removed.
  const logs = Object.entries(config.logs).filter(([node, log]) => log !== LOST_WAL_ID || storesKeys(next, node));
  return { ...config, epoch: config.epoch + 1, logs: Object.fromEntries(logs), layout: next };
}

/**
 * Revokes the votes of the `down` nodes, so that the removal of one of them need not wait for the others (rule 18j).
 * They count as lost until they have recovered. Returns undefined if they block no such removal, or if a key would be
 * without a majority now or in a later step.
 */
export function withVotesRevoked(config: MembershipConfig, down: readonly string[]): MembershipConfig | undefined {
  const { layout, learner } = config;
  if (layout?.goal == null) return undefined;
  const { goal, move } = layout;
  const before = lostNodesIn(config);
  const isAwaited = (node: string): boolean =>
    learner === null ? !before.includes(node) && move?.to.nodes.includes(node) === true : learner.node === node;
  if (down.every((node) => goal.nodes.includes(node)) || !down.some(isAwaited)) return undefined;
  const lost = [...before, ...down];
  if (!hasMajoritiesWithout(layout, lost) || intermediateStepProblem(layout, goal, lost) !== undefined)
    return undefined;
  const logs = { ...config.logs, ...Object.fromEntries(down.map((node) => [node, LOST_WAL_ID])) };
  return { ...config, epoch: config.epoch + 1, learner: null, logs, layout: withStepCancelled(layout) };
}

/**
 * Returns a rebalance step to its copy phase, so that the replicas being replaced vote again. Returns undefined if they
 * still vote.
 */
export function withVotesRestored(config: MembershipConfig): MembershipConfig | undefined {
  if (config.layout?.move?.isSettling !== true) return undefined;
  return { ...config, epoch: config.epoch + 1, layout: withCopyRestarted(config.layout) };
}
