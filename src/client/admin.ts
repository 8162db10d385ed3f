/** Operators' view of a whole cluster: what its nodes say of themselves, its policy, and its conflict ledger. */
import { snapshot } from './calls/capture.js';
import { compareKeys } from '../core/scan/key-range.js';
import { FulcrumError, refusedForNow } from '../core/errors.js';
import { checkOptions, type OptionNames } from '../core/option-names.js';
import type { AcceptedLoss, MemberChange } from '../core/members/layout.js';
import type { Policy } from '../core/policy.js';
import type { Grants } from '../core/rights.js';
import type { Clock } from '../ports/clock.js';
import type { AdminCalls, PolicyStep, ReportedConflict, UserReport } from '../ports/admin.js';
import type { NodeAddress } from '../ports/pipe.js';
import { changedMembers, type ChangingCluster, type SeenMembers } from './member-change.js';
import {
  checkLossUnderstood,
  checkReplaceable,
  latestReport,
  membersOf,
  type Members,
  type NodeStatus,
} from './members.js';
import type { GivenNode } from './nodes/nodes.js';

const STATUS_TIMEOUT_MS = 2_000;
/** Where all nodes are late, it is rather this process that is busy than the cluster that is gone. */
const PATIENT_STATUS_TIMEOUT_MS = 8_000;
const PAGE_TIMEOUT_MS = 5_000;
/** A read and a conditional write, each at a majority. */
const CHANGE_MEMBERS_TIMEOUT_MS = 15_000;
/** A stronger policy settles every key whose copies differ. */
const CHANGE_TIMEOUT_MS = 3_600_000;

export interface ChangePolicyOptions {
  /** Called again and again while the change is under way. */
  readonly onStep?: ((step: PolicyStep) => void) | undefined;
  /** How long to wait for the end, an hour by default; the change goes on when nobody waits any more. */
  readonly timeoutMs?: number | undefined;
}

export interface ChangeMembersOptions {
  /** Called again and again with what is done, 0 to 1. */
  readonly onProgress?: ((done: number) => void) | undefined;
  /** How long to wait for the end, an hour by default; the change goes on when nobody waits any more. */
  readonly timeoutMs?: number | undefined;
}

/** The conflict ledger of a cluster. */
export interface ConflictLedger {
  /** Conflicts by key, each once, whoever saw it. */
  readonly conflicts: readonly ReportedConflict[];
  /** There are more than were asked for. */
  readonly more: boolean;
  /** Nodes that did not answer: what only they have seen is missing. */
  readonly missing: readonly string[];
}

export interface ConflictsOptions {
  /** Conflicts at most; 1000 by default. */
  readonly limit?: number | undefined;
}

const CHANGE_POLICY: OptionNames<ChangePolicyOptions> = { onStep: true, timeoutMs: true };
const CHANGE_MEMBERS: OptionNames<ChangeMembersOptions> = { onProgress: true, timeoutMs: true };
const CONFLICTS: OptionNames<ConflictsOptions> = { limit: true };
const RIGHTS: OptionNames<Partial<Grants>> = { read: true, write: true, admin: true };

/** Asks the Admin service of every node. Every call rejects with a FulcrumError. Made by `connectAdmin`. */
export class Admin {
  readonly #given: readonly GivenNode[];
  readonly #open: (address: string) => AdminCalls;
  readonly #clock: Clock;
  readonly #calls = new Map<string, AdminCalls>();
  #isClosed = false;

  constructor(given: readonly GivenNode[], open: (address: string) => AdminCalls, clock: Clock) {
    this.#given = given;
    this.#open = open;
    this.#clock = clock;
  }

  /** Every node of the cluster as the best informed one knows it, in its order. Rejects with UNAVAILABLE where none answers in 10 s. */
  async status(): Promise<readonly NodeStatus[]> {
    const asked = await this.#askGiven();
    const known = latestReport(asked);
    if (known === undefined) throw nobodyAnswers(asked);
    return Promise.all(
      known.nodes.map(async ({ id, address }) => {
        const given = asked.find((one) => one.report?.node === id || one.id === id);
        return given === undefined ? this.#ask({ id, address }) : { ...given, id };
      }),
    );
  }

  /**
   * Changes the policy of the whole cluster and resolves once it holds: a weaker one at once, a stronger one when every
   * key whose copies differ is settled. Rejects with UNAVAILABLE, nothing changed, where it is refused: a stronger one
   * needs every node. Asking for the same policy again follows the change that is under way.
   */
  async changePolicy(policy: Policy, options: ChangePolicyOptions = {}): Promise<PolicyStep> {
    checkOptions('changePolicy', options, CHANGE_POLICY);
    const { onStep, timeoutMs = CHANGE_TIMEOUT_MS } = options;
    const last = await (await this.#ready()).changePolicy(policy, timeoutMs, onStep);
    if (last.phase === 'done') return last;
    const message = `The policy stays ${last.policy}: ${last.reason}.`;
    const details = { code: 'UNAVAILABLE', message, definite: true, retryable: true } as const;
    throw new FulcrumError(last.waitingFor.length === 0 ? details : { ...details, missing: last.waitingFor });
  }

  /** Who is in the cluster, those included that come or go. */
  async members(): Promise<Members> {
    return (await this.#members()).members;
  }

  /**
   * Adds a node, removes one, or changes how many keep each key, and resolves once the keys have moved; the cluster works
   * meanwhile. A node that is added runs already. Rejects with INVALID_ARGUMENT, nothing changed, where that cannot be, as
   * where some keys would have no majority. Asked for again, it follows the change that is under way. The opposite change
   * takes it back at any time, and this call rejects with CONDITION_FAILED then.
   *
   * Where no node can take it on, it is asked for again for 30 s. After that it rejects. Any error has `definite` false where
   * the change may have been taken on all the same.
   *
   * `accept-loss`: what these nodes remembered is gone for good. Keys that have no majority without them go on with what is left,
   * so that acknowledged writes may be missing. Resolves once that holds; the nodes learn from the others when they run.
   */
  async changeMembers(requested: MemberChange, options: ChangeMembersOptions = {}): Promise<Members> {
    checkOptions('changeMembers', options, CHANGE_MEMBERS);
    const { onProgress, timeoutMs = CHANGE_TIMEOUT_MS } = options;
    const change = snapshot(requested);
    if (change.kind === 'accept-loss') return this.#acceptLoss(change);
    const cluster: ChangingCluster = {
      clock: this.#clock,
      isClosed: () => this.#isClosed,
      status: () => this.status(),
      ask: (nodes) => this.#readyOf(nodes).changeMembers(change, CHANGE_MEMBERS_TIMEOUT_MS),
      look: () => this.#members(),
    };
    return changedMembers(cluster, change, timeoutMs, onProgress);
  }

  /** Asked before a node's disk is taken: rejects with UNAVAILABLE where some keys have no majority without that node. */
  async checkReplaceable(id: string): Promise<void> {
    checkReplaceable(id, await this.status());
  }

  /** The ledger of all nodes that answer, together. Entries are kept for 7 days. */
  async conflicts(options: ConflictsOptions = {}): Promise<ConflictLedger> {
    checkOptions('conflicts', options, CONFLICTS);
    const { limit = 1_000 } = options;
    const nodes = await this.status();
    const missing = new Set(nodes.filter(({ report }) => report === undefined).map(({ id }) => id));
    const ledgers = nodes
      .filter(({ report }) => report !== undefined)
      .map(({ id, address }) => this.#ledger(id, address, missing));
    const conflicts: ReportedConflict[] = [];
    for await (const conflict of mergedConflicts(ledgers)) {
      if (conflicts.length === limit) return { conflicts, more: true, missing: [...missing] };
      conflicts.push(conflict);
    }
    return { conflicts, more: false, missing: [...missing] };
  }

  /** The users of the cluster and what each may do, as the first node that answers knows them. */
  async users(): Promise<UserReport> {
    return (await this.#ready()).users(PAGE_TIMEOUT_MS);
  }

  /** Resolves with its token, which nobody can read again. In force everywhere within a second. */
  async addUser(name: string, rights: Partial<Grants>): Promise<string> {
    checkOptions('addUser', rights, RIGHTS);
    const { read = [], write = [], admin = [] } = rights;
    return (await this.#ready()).changeUser({ action: 'add', name, grants: { read, write, admin } }, PAGE_TIMEOUT_MS);
  }

  /** Streams that it has open end. Without any users left the cluster stays closed to all but root: see `openToAll`. */
  async removeUser(name: string): Promise<void> {
    await (await this.#ready()).changeUser({ action: 'remove', name }, PAGE_TIMEOUT_MS);
  }

  /** Resolves with its new token; the one it had is good for nothing any more. */
  async rotateUser(name: string): Promise<string> {
    return (await this.#ready()).changeUser({ action: 'rotate', name }, PAGE_TIMEOUT_MS);
  }

  /** Nobody has to say any more who he is, as before the first user. Rejects with INVALID_ARGUMENT while there are users. */
  async openToAll(): Promise<void> {
    await (await this.#ready()).changeUser({ action: 'open' }, PAGE_TIMEOUT_MS);
  }

  /** Whoever waits for a change of the members is told ABORTED; the change goes on. */
  close(): void {
    this.#isClosed = true;
    for (const calls of this.#calls.values()) calls.close();
    this.#calls.clear();
  }

  async #members(): Promise<SeenMembers> {
    const known = await this.status();
    const latest = latestReport(known)!.members;
    const others = Object.entries(latest.addresses).filter(([id]) => known.every((node) => node.id !== id));
    const asked = await Promise.all(others.map(([id, { clients }]) => this.#ask({ id, address: clients })));
    return { members: membersOf([...known, ...asked], latest), latest };
  }

  async #acceptLoss(change: AcceptedLoss): Promise<Members> {
    checkLossUnderstood(await this.members(), change.lost);
    await (await this.#ready(change.lost)).changeMembers(change, CHANGE_MEMBERS_TIMEOUT_MS);
    return this.members();
  }

  /** Of a node that answers, if possible of one that takes requests, and of one of these only where there is no other. */
  async #ready(except: readonly string[] = []): Promise<AdminCalls> {
    return this.#readyOf(await this.status(), except);
  }

  #readyOf(asked: readonly NodeStatus[], except: readonly string[] = []): AdminCalls {
    const all = asked.filter(({ report }) => report !== undefined);
    const others = all.filter(({ id }) => !except.includes(id));
    const nodes = others.length > 0 ? others : all;
    return this.#callsTo((nodes.find(({ report }) => report?.ready === true) ?? nodes[0]!).address);
  }

  async *#ledger(id: string, address: string, missing: Set<string>): AsyncGenerator<ReportedConflict> {
    const calls = this.#callsTo(address);
    let after = '';
    do {
      const page = await calls.conflicts(after, 0, PAGE_TIMEOUT_MS).catch(() => undefined);
      if (page === undefined) missing.add(id);
      yield* page?.conflicts ?? [];
      after = page?.next ?? '';
    } while (after !== '');
  }

  async #askGiven(): Promise<readonly NodeStatus[]> {
    const asked = await Promise.all(this.#given.map(({ address, id = address }) => this.#ask({ id, address })));
    if (asked.some(({ report }) => report !== undefined)) return asked;
    return Promise.all(
      asked.map(async (node) => (node.problem?.code === 'TIMEOUT' ? this.#ask(node, PATIENT_STATUS_TIMEOUT_MS) : node)),
    );
  }

  async #ask({ id, address }: NodeAddress, timeoutMs = STATUS_TIMEOUT_MS): Promise<NodeStatus> {
    try {
      return { id, address, report: await this.#callsTo(address).status(timeoutMs), problem: undefined };
    } catch (error) {
      return { id, address, report: undefined, problem: error as FulcrumError };
    }
  }

  #callsTo(address: string): AdminCalls {
    let calls = this.#calls.get(address);
    if (calls === undefined) {
      calls = this.#open(address);
      this.#calls.set(address, calls);
    }
    return calls;
  }
}

function nobodyAnswers(asked: readonly NodeStatus[]): FulcrumError {
  const who = asked.map(({ id, problem }) => `${id} (${problem?.message ?? 'no answer'})`).join('; ');
  const message = `No node of the cluster answers, and nothing was changed. Start it with "fulcrum up", or check these addresses: ${who}`;
  return refusedForNow('UNAVAILABLE', message);
}

/**
 * The conflict ledgers of several nodes as one: a conflict that several home replicas saw is listed once. Each ledger is in the
 * order in which nodes list them, by key and then by the discarded version.
 */
export async function* mergedConflicts(
  ledgers: readonly AsyncIterator<ReportedConflict>[],
): AsyncGenerator<ReportedConflict> {
  const heads = await Promise.all(ledgers.map(async (ledger) => ({ ledger, next: await ledger.next() })));
  for (;;) {
    const waiting = heads.flatMap(({ next }) => (next.done === true ? [] : [next.value]));
    const [first, ...rest] = waiting.sort(compareNames);
    if (first === undefined) return;
    yield rest.filter((other) => compareNames(first, other) === 0).reduce(mergedSightings, first);
    for (const head of heads) {
      if (head.next.done !== true && compareNames(first, head.next.value) === 0) head.next = await head.ledger.next();
    }
  }
}

function compareNames(a: ReportedConflict, b: ReportedConflict): number {
  return compareKeys(nameOf(a), nameOf(b));
}

/** The name of a conflict, as nodes name their entries. */
function nameOf({ key, discarded }: ReportedConflict): string {
  return `${key}\n${discarded.version}`;
}

/** The first sighting, every holder, and the surer judgement. */
function mergedSightings(a: ReportedConflict, b: ReportedConflict): ReportedConflict {
  const [first, second] = a.seenAtMs <= b.seenAtMs ? [a, b] : [b, a];
  const surer = second.certain && !first.certain ? second : first;
  const heldBy = [...new Set([...first.heldBy, ...second.heldBy])].sort();
  return { ...first, winner: surer.winner, certain: surer.certain, heldBy };
}
