/** The admin client, for a cluster's node status, policy, membership, users and log of write conflicts. */
import { withStartAdvice } from '../../core/cluster-file/start-advice.js';
import { deepCopy } from '../calls/copy-arguments.js';
import { compareKeys } from '../../core/scan/key-range.js';
import { FulcrumError, isAccessDenied, retryableRefusal } from '../../core/errors.js';
import { checkOptions, type OptionNames } from '../../core/options/option-names.js';
import type { AcceptedLoss, MemberChange } from '../../core/members/rebalance-plan.js';
import type { Policy } from '../../core/policy.js';
import { mergeReports } from '../../core/repair/conflict-ledger.js';
import { ROOT, type Grants } from '../../core/access/permissions.js';
import type { UserChange } from '../../ports/access.js';
import type { Clock } from '../../ports/clock.js';
import type {
  AdminCalls,
  MemberReport,
  NodeReport,
  PolicyStep,
  ReportedConflict,
  UserReport,
} from '../../ports/admin.js';
import type { NodeAddress } from '../../ports/pipe.js';
import { runMemberChange, type MemberChangeDeps, type MembershipStatus } from './member-change.js';
import { checkReplaceable, latestReport, buildMembersView, type Members, type NodeStatus } from './members.js';
import type { SeedNode } from '../nodes/node-pool.js';
import { runPolicyChange } from './policy-change.js';
import { runScrub, type NodeScrub, type ScrubOptions } from './scrub.js';
import { unconfirmedChangeError, unconfirmedNodes } from './user-confirmation.js';

const STATUS_TIMEOUT_MS = 2_000;
/**
 * The longer timeout for retrying a status request that no node answered in time, perhaps because this process was
 * busy.
 */
const STATUS_RETRY_TIMEOUT_MS = 8_000;
const PAGE_TIMEOUT_MS = 5_000;
/** How long and how often a change is sent again while nodes refuse it for lack of a quorum. */
const RETRY_FOR_MS = 5_000;
const RETRY_PAUSE_MS = 200;
/** A membership change takes a quorum read and a conditional quorum write. */
const CHANGE_MEMBERS_TIMEOUT_MS = 15_000;
/** A change can take long: switching to a stronger policy repairs every key whose replicas differ. */
const CHANGE_TIMEOUT_MS = 3_600_000;

export interface ChangePolicyOptions {
  /** Called repeatedly with the progress of the policy change. */
  readonly onStep?: ((step: PolicyStep) => void) | undefined;
  /** How long to wait, in milliseconds. Default: one hour. The change continues after a timeout. */
  readonly timeoutMs?: number | undefined;
}

export interface ChangeMembersOptions {
  /** Adds a node only once every running member has connected to it at the given address. Default: false. */
  readonly checkLinks?: boolean | undefined;
  /** Called repeatedly with a sentence that says what the change is waiting for, such as a node that is down. */
  readonly onWaiting?: ((reason: string) => void) | undefined;
  /** Called repeatedly with the progress of rebalancing, from 0 to 1. */
  readonly onProgress?: ((done: number) => void) | undefined;
  /** How long to wait, in milliseconds. Default: one hour. The change continues after a timeout. */
  readonly timeoutMs?: number | undefined;
}

/** The cluster's record of writes that were discarded in a conflict. */
export interface ConflictLedger {
  /** The conflicts in key order. A conflict that several nodes recorded appears once. */
  readonly conflicts: readonly ReportedConflict[];
  /** True if the ledger has more than `limit` conflicts. */
  readonly more: boolean;
  /** The nodes that did not respond. Conflicts recorded only on these nodes are not listed. */
  readonly missing: readonly string[];
}

export interface ConflictsOptions {
  /** The maximum number of conflicts to return. Default: 1000. */
  readonly limit?: number | undefined;
}

const CHANGE_POLICY_OPTION_NAMES: OptionNames<ChangePolicyOptions> = { onStep: true, timeoutMs: true };
const CHANGE_MEMBERS_OPTION_NAMES: OptionNames<ChangeMembersOptions> = {
  checkLinks: true,
  onProgress: true,
  onWaiting: true,
  timeoutMs: true,
};
const CONFLICTS_OPTION_NAMES: OptionNames<ConflictsOptions> = { limit: true };
const PERMISSION_NAMES: OptionNames<Partial<Grants>> = { read: true, write: true, admin: true };

/** A client for the Admin service of all nodes, created by `connectAdmin`. Failed calls reject with a FulcrumError. */
export class Admin {
  readonly #seedNodes: readonly SeedNode[];
  readonly #connectToNode: (address: string) => AdminCalls;
  readonly #clock: Clock;
  readonly #clientsByAddress = new Map<string, AdminCalls>();
  /** The report that the last successful status was based on. */
  #lastStatusReport: NodeReport | undefined;
  #isClosed = false;

  constructor(given: readonly SeedNode[], open: (address: string) => AdminCalls, clock: Clock) {
    this.#seedNodes = given;
    this.#connectToNode = open;
    this.#clock = clock;
  }

  /**
   * Returns the status of every node in the newest membership configuration. If none of the configured nodes responds,
   * the members from the previous status are asked.
   *
   * @throws UNAVAILABLE if no node responds within 10 s.
   * @throws UNAUTHENTICATED or PERMISSION_DENIED if the caller is not an administrator.
   */
  async status(): Promise<readonly NodeStatus[]> {
    let asked = await this.#querySeeds();
    if (latestReport(asked) === undefined) asked = [...asked, ...(await this.#queryLastSeen())];
    const known = latestReport(asked);
    if (known === undefined) throw asked.map(({ problem }) => problem).find(isAccessDenied) ?? noNodeReachable(asked);
    this.#lastStatusReport = known;
    return Promise.all(
      known.nodes.map(async ({ id, address }) => {
        const given = asked.find((one) => one.report?.node === id);
        // A seed that is silent at another address than the member's may be out of date.
        const status = given ?? asked.find((one) => one.address === address && one.report === undefined);
        return status === undefined ? this.#queryStatus({ id, address }) : { ...status, id };
      }),
    );
  }

  /**
   * Changes the cluster's policy and resolves when it is in effect. A weaker policy applies immediately. A stronger
   * policy needs every node, and applies after all keys whose replicas differ have been repaired. Repeating the call
   * waits for the change in progress.
   *
   * During a partition, a weaker policy is sent to every side that this client reaches. The result's `waitingFor` names
   * the nodes that were not reached. They keep their previous policy until they reconnect.
   *
   * @throws UNAVAILABLE if the cluster refuses the change. The policy is then unchanged.
   */
  async changePolicy(policy: Policy, options: ChangePolicyOptions = {}): Promise<PolicyStep> {
    checkOptions('changePolicy', options, CHANGE_POLICY_OPTION_NAMES);
    const { onStep, timeoutMs = CHANGE_TIMEOUT_MS } = options;
    const cluster = { clock: this.#clock, status: () => this.status(), callsTo: this.#clientForAddress.bind(this) };
    return runPolicyChange(cluster, policy, timeoutMs, onStep);
  }

  /** Returns the cluster's members, including nodes that are joining or leaving. */
  async members(): Promise<Members> {
    return (await this.#fetchMembers()).members;
  }

  /**
   * Adds a running node, decommissions a node, or changes the replication factor or the zones, and resolves when
   * rebalancing has finished. The cluster keeps serving requests. Repeating the call waits for the same change.
   *
   * If no node can accept the change, the request is retried for 30 s. An error with `definite: false` means that the
   * change may have been accepted.
   *
   * `accept-loss` declares the data of some nodes permanently lost. Keys that have no majority without these nodes
   * continue from the remaining replicas, so acknowledged writes may be lost. The call resolves when the declaration is
   * in effect. The lost nodes copy their data from the others once they run again.
   *
   * @throws INVALID_ARGUMENT if the change is impossible, for example because some keys would lose their majority.
   * @throws CONDITION_FAILED if the opposite change is requested meanwhile, which cancels this one.
   */
  async changeMembers(requested: MemberChange, options: ChangeMembersOptions = {}): Promise<Members> {
    checkOptions('changeMembers', options, CHANGE_MEMBERS_OPTION_NAMES);
    const { onProgress, timeoutMs = CHANGE_TIMEOUT_MS } = options;
    const change = deepCopy(requested);
    if (change.kind === 'accept-loss') return this.#acceptLoss(change);
    const cluster: MemberChangeDeps = {
      clock: this.#clock,
      isClosed: () => this.#isClosed,
      status: () => this.status(),
      ask: async (nodes) => {
        if (options.checkLinks === true && change.kind === 'add') await this.#checkLinks(nodes, change);
        await this.#pickReadyNode(nodes).changeMembers(change, CHANGE_MEMBERS_TIMEOUT_MS);
      },
      fetchMembers: () => this.#fetchMembers(),
      onWaiting: options.onWaiting,
    };
    return runMemberChange(cluster, change, timeoutMs, onProgress);
  }

  /** Enables transactions now, which the first commit or snapshot otherwise does. Repeating the call has no effect. */
  async enableTransactions(): Promise<void> {
    await this.#sendToAnyNode((node) => node.changeMembers({ kind: 'enable-transactions' }, CHANGE_MEMBERS_TIMEOUT_MS));
  }

  /** Call this before wiping a node's disk. Rejects with UNAVAILABLE if some keys have no majority without the node. */
  async checkReplaceable(id: string): Promise<void> {
    checkReplaceable(id, await this.status());
  }

  /** Returns the merged conflict ledgers of all nodes that respond. Entries are kept for 7 days. */
  async conflicts(options: ConflictsOptions = {}): Promise<ConflictLedger> {
    checkOptions('conflicts', options, CONFLICTS_OPTION_NAMES);
    const { limit = 1_000 } = options;
    const nodes = await this.status();
    const missing = new Set(nodes.filter(({ report }) => report === undefined).map(({ id }) => id));
    const ledgers = nodes
      .filter(({ report }) => report !== undefined)
      .map(({ id, address }) => this.#readConflictLedger(id, address, missing));
    const conflicts: ReportedConflict[] = [];
    for await (const conflict of mergedConflicts(ledgers)) {
      if (conflicts.length === limit) return { conflicts, more: true, missing: [...missing] };
      conflicts.push(conflict);
    }
    return { conflicts, more: false, missing: [...missing] };
  }

  /**
   * Makes the nodes read all their data at full speed and repair damaged records from other replicas. Resolves when
   * every scrub has ended. A node that is down or too old does not fail the call: check each result.
   *
   * @throws INVALID_ARGUMENT if a named node is not a member.
   */
  scrub(options: ScrubOptions = {}): Promise<readonly NodeScrub[]> {
    return runScrub({ status: () => this.status(), callsTo: this.#clientForAddress.bind(this) }, options);
  }

  /** Returns the cluster's users and their permissions, as reported by one node. */
  async users(): Promise<UserReport> {
    return (await this.#findReadyNode()).users(PAGE_TIMEOUT_MS);
  }

  /**
   * Creates a user and returns the user's token, which cannot be retrieved later. The token works within a second.
   *
   * @throws UNAVAILABLE if this would turn authentication on while a node cannot confirm that. Nothing is changed.
   */
  async addUser(name: string, rights: Partial<Grants>): Promise<string> {
    checkOptions('addUser', rights, PERMISSION_NAMES);
    const { read = [], write = [], admin = [] } = rights;
    const change = { action: 'add', name, grants: { read, write, admin } } as const;
    if (!(await this.users()).isOpen) return this.#changeUser(change);
    // The first user ends everyone else's access. Unlike a removal, this change cannot be repeated, so check first.
    const missing = await this.#unconfirmedNodes((await this.#queryMembers()).nodes);
    if (missing.length === 0) return this.#revoke(() => this.#changeUser(change), `rotate the token of ${name}`);
    const message = `The first user turns authentication on, but ${missing.join(', ')} would stay open to everyone. Nothing was changed. Start or reconnect each such node, or remove it from the cluster.`;
    throw new FulcrumError({ code: 'UNAVAILABLE', message, missing, definite: true, retryable: true });
  }

  /**
   * Removes a user and closes its streams. Resolves once no node accepts the user, also if it was removed earlier. After
   * the last user is removed, only root has access: see `openToAll`.
   *
   * @throws LEVEL_NOT_MET if the nodes in `error.missing` may still accept the user. Repeat the call once they are back.
   */
  async removeUser(name: string): Promise<void> {
    const remove = (): Promise<string> =>
      this.#changeUser({ action: 'remove', name }).catch(async (error: unknown) => {
        const isUnknown = error instanceof FulcrumError && error.code === 'INVALID_ARGUMENT';
        if (!isUnknown || name === ROOT || (await this.users()).isOpen) throw error;
        return '';
      });
    await this.#revoke(remove, 'repeat the removal');
  }

  /**
   * Revokes a user's token and returns a new one, once no node accepts the old one.
   *
   * @throws LEVEL_NOT_MET if the nodes in `error.missing` may still accept the old token. The others accept
   * `error.token`. Repeat the call once the nodes are back.
   */
  async rotateUser(name: string): Promise<string> {
    return this.#revoke(() => this.#changeUser({ action: 'rotate', name }), 'repeat the rotation');
  }

  /** Turns user authentication off. Rejects with INVALID_ARGUMENT if any user still exists. */
  async openToAll(): Promise<void> {
    await this.#changeUser({ action: 'open' });
  }

  /** Closes the connections. A pending `changeMembers` call rejects with ABORTED, but the change continues. */
  close(): void {
    this.#isClosed = true;
    for (const calls of this.#clientsByAddress.values()) calls.close();
    this.#clientsByAddress.clear();
  }

  /** Makes a change that takes a right away, and waits until every node has it. */
  async #revoke(change: () => Promise<string>, remedy: string): Promise<string> {
    const { nodes } = await this.#queryMembers();
    const token = await change();
    const missing = await this.#unconfirmedNodes(nodes);
    if (missing.length > 0) throw unconfirmedChangeError(missing, remedy, token);
    return token;
  }

  #unconfirmedNodes(nodes: readonly NodeStatus[]): Promise<string[]> {
    const cluster = { clock: this.#clock, isClosed: () => this.#isClosed, callsTo: this.#clientForAddress.bind(this) };
    return unconfirmedNodes(cluster, nodes);
  }

  #changeUser(change: UserChange): Promise<string> {
    return this.#sendToAnyNode((node) => node.changeUser(change, PAGE_TIMEOUT_MS));
  }

  /** Sends a change to one node after another, as long as it fails temporarily and certainly had no effect. */
  async #sendToAnyNode<T>(send: (node: AdminCalls) => Promise<T>): Promise<T> {
    const nodes = (await this.status()).filter(({ report }) => report !== undefined);
    const first = Math.max(
      0,
      nodes.findIndex(({ report }) => report?.ready === true),
    );
    const endMs = this.#clock.monotonicMs() + RETRY_FOR_MS;
    for (let at = first; ; at += 1) {
      try {
        return await send(this.#clientForAddress(nodes[at % nodes.length]!.address));
      } catch (error) {
        const mayRetry = error instanceof FulcrumError && error.definite && error.retryable;
        if (!mayRetry || this.#clock.monotonicMs() >= endMs) throw error;
        await new Promise<void>((resolve) => this.#clock.setTimer(RETRY_PAUSE_MS, resolve));
        if (this.#isClosed) throw error;
      }
    }
  }

  async #fetchMembers(): Promise<MembershipStatus> {
    const { nodes, latest } = await this.#queryMembers();
    return { members: buildMembersView(nodes, latest), latest };
  }

  /** Returns the status of every member, including joining and leaving nodes. */
  async #queryMembers(): Promise<{ readonly nodes: readonly NodeStatus[]; readonly latest: MemberReport }> {
    const known = await this.status();
    const latest = latestReport(known)!.members;
    const others = Object.entries(latest.addresses).filter(([id]) => known.every((node) => node.id !== id));
    const asked = await Promise.all(others.map(([id, { clients }]) => this.#queryStatus({ id, address: clients })));
    // The list came from a seed, which may not have heard of a removal yet.
    const current = known.filter(({ id }) => latest.nodes.includes(id) || id in latest.addresses);
    return { nodes: [...current, ...asked], latest };
  }

  async #checkLinks(nodes: readonly NodeStatus[], { node, at }: MemberChange & { kind: 'add' }): Promise<void> {
    const members = nodes.filter(({ id, report }) => report !== undefined && id !== node);
    await Promise.all(
      members.map(({ address }) => this.#clientForAddress(address).checkLink(node, at, CHANGE_MEMBERS_TIMEOUT_MS)),
    );
  }

  async #acceptLoss(change: AcceptedLoss): Promise<Members> {
    await (await this.#findReadyNode(change.lost)).changeMembers(change, CHANGE_MEMBERS_TIMEOUT_MS);
    return this.members();
  }

  /** Returns a client for one responding node. Prefers nodes that are not in `except`, and among those a ready one. */
  async #findReadyNode(except: readonly string[] = []): Promise<AdminCalls> {
    return this.#pickReadyNode(await this.status(), except);
  }

  #pickReadyNode(asked: readonly NodeStatus[], except: readonly string[] = []): AdminCalls {
    const all = asked.filter(({ report }) => report !== undefined);
    const others = all.filter(({ id }) => !except.includes(id));
    const nodes = others.length > 0 ? others : all;
    return this.#clientForAddress((nodes.find(({ report }) => report?.ready === true) ?? nodes[0]!).address);
  }

  async *#readConflictLedger(id: string, address: string, missing: Set<string>): AsyncGenerator<ReportedConflict> {
    const calls = this.#clientForAddress(address);
    let after = '';
    do {
      const page = await calls.conflicts(after, 0, PAGE_TIMEOUT_MS).catch(() => undefined);
      if (page === undefined) missing.add(id);
      yield* page?.conflicts ?? [];
      after = page?.next ?? '';
    } while (after !== '');
  }

  async #querySeeds(): Promise<readonly NodeStatus[]> {
    const asked = await Promise.all(
      this.#seedNodes.map(({ address, id = address }) => this.#queryStatus({ id, address })),
    );
    if (asked.some(({ report }) => report !== undefined)) return asked;
    return Promise.all(
      asked.map(async (node) =>
        node.problem?.code === 'TIMEOUT' ? this.#queryStatus(node, STATUS_RETRY_TIMEOUT_MS) : node,
      ),
    );
  }

  /**
   * Requests the status of the last known members, except the seed nodes. Ignores replies from another cluster, which
   * may have taken over an address.
   */
  async #queryLastSeen(): Promise<readonly NodeStatus[]> {
    const { cluster, nodes = [] } = this.#lastStatusReport ?? {};
    const others = nodes.filter(({ address }) => this.#seedNodes.every((seed) => seed.address !== address));
    const asked = await Promise.all(others.map((node) => this.#queryStatus(node)));
    return asked.filter(({ report }) => report === undefined || report.cluster === cluster);
  }

  async #queryStatus({ id, address }: NodeAddress, timeoutMs = STATUS_TIMEOUT_MS): Promise<NodeStatus> {
    try {
      return { id, address, report: await this.#clientForAddress(address).status(timeoutMs), problem: undefined };
    } catch (error) {
      return { id, address, report: undefined, problem: error as FulcrumError };
    }
  }

  #clientForAddress(address: string): AdminCalls {
    let calls = this.#clientsByAddress.get(address);
    if (calls === undefined) {
      calls = this.#connectToNode(address);
      this.#clientsByAddress.set(address, calls);
    }
    return calls;
  }
}

function noNodeReachable(asked: readonly NodeStatus[]): FulcrumError {
  const who = asked.map(({ id, problem }) => `${id} (${problem?.message ?? 'no answer'})`).join('; ');
  const failed = asked.map(({ address, problem }) => ({ address, reason: problem?.message }));
  const causeText = 'No node of the cluster answers';
  const message = `${withStartAdvice(`${causeText}, and nothing was changed`, failed)}: ${who}`;
  return retryableRefusal('UNAVAILABLE', { message, causeText });
}

/**
 * Merges the conflict ledgers of several nodes and removes duplicates. Each ledger must be sorted by key and then by
 * discarded version.
 */
export async function* mergedConflicts(
  ledgers: readonly AsyncIterator<ReportedConflict>[],
): AsyncGenerator<ReportedConflict> {
  const heads = await Promise.all(ledgers.map(async (ledger) => ({ ledger, next: await ledger.next() })));
  for (;;) {
    const waiting = heads.flatMap(({ next }) => (next.done === true ? [] : [next.value]));
    const [first] = waiting.sort(compareConflictIds);
    if (first === undefined) return;
    const reports = waiting.filter((other) => compareConflictIds(first, other) === 0);
    yield reports.sort((a, b) => a.seenAtMs - b.seenAtMs).reduce(mergeReports);
    for (const head of heads) {
      if (head.next.done !== true && compareConflictIds(first, head.next.value) === 0)
        head.next = await head.ledger.next();
    }
  }
}

function compareConflictIds(a: ReportedConflict, b: ReportedConflict): number {
  return compareKeys(conflictId(a), conflictId(b));
}

/** Returns the identifier under which nodes store and sort a conflict. */
function conflictId({ key, discarded }: ReportedConflict): string {
  return `${key}\n${discarded.version}`;
}
