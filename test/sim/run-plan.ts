/**
 * Runs a plan: executes the workload under faults, heals the cluster, reads the final values and checks the history.
 */
import type { HistoryEvent } from '../../chaos/history.js';
import type { MutateRequest, Reply } from '../../src/core/requests/request.js';
import { makeOperation, type Expectation } from '../../src/core/register/operation.js';
import { HEARTBEAT_MS, HINT_SWEEP_PERIOD_MS, TOTAL_TIMEOUT_MS } from '../../src/core/defaults.js';
import type { Layout } from '../../src/core/members/rebalance-plan.js';
import { Ring } from '../../src/core/placement/ring.js';
import { formatVersion, parseVersion } from '../../src/core/register/version.js';
import { prefersConsistency, type Policy } from '../../src/core/policy.js';
import { Faults } from './plan/faults.js';
import type { AttemptsOptions } from './plan/attempts.js';
import { beginScans } from './plan/begin-scan.js';
import { checkClocksBounded } from './checkers/clocks-bounded.js';
import { checkDamageRepaired } from './checkers/damage-repaired.js';
import { checkNothingExpired } from './checkers/early-expiry.js';
import { describeDivergence } from './checkers/replica-divergence.js';
import { checkTombstonePurge } from './checkers/tombstone-purge.js';
import { checkRunHistory } from './checkers/history-checker.js';
import { checkFastClockRecovery } from './fast-clock-recovery.js';
import type { Plan } from './plan/plan.js';
import { staysUnderPcEc } from './plan/mixed-levels.js';
import { AsyncWriteConditions, unfinishedWriteTimes } from './checkers/async-write-conditions.js';
import { conflictsOn } from './checkers/lineage.js';
import type { RangeCounts } from './checkers/range-checker.js';
import { Recorder } from './checkers/recorder.js';
import { settlePolicy } from './checkers/settle-policy.js';
import { SimClient } from './cluster/sim-client.js';
import { SimCluster } from './cluster/sim-cluster.js';
import { valuesOn } from './cluster/sim-disk.js';
import { EPOCH } from './cluster/sim-clock.js';
import type { SimNode } from './cluster/sim-node.js';
import { describeError, Violation } from './checkers/violation.js';
import { InvariantChecker } from './checkers/invariant-checker.js';
import { describeReply, traced } from './checkers/transcript.js';
import { TransactionWorkload } from './transactions/transaction-workload.js';

export interface RunResult {
  readonly violation: Violation | undefined;
  readonly operations: number;
  readonly steps: number;
  /** The number of completed scans. */
  readonly scans: number;
  readonly ranges: RangeCounts;
  /** The number of membership epochs committed while clients were running. */
  readonly memberSteps: number;
  /** The membership at the end of the run. */
  readonly layout: Layout;
  /** The number of records that were damaged. */
  readonly damaged: number;
  readonly transcript: readonly string[];
  /** All client requests and replies. */
  readonly history: readonly HistoryEvent[];
}

const LINKS_UP_MS = 3_000;
/** Time limit for rebalancing, long enough for several consecutive node joins and removals. */
const REBALANCE_MS = 60_000;
const CLIENTS_MS = 30_000;
/** A wait long enough for delayed duplicate requests to arrive and for nodes to exchange heartbeats. */
const SETTLE_MIN_MS = 400;
/** A wait long enough for every pending request and every unresponsive connection to time out. */
const SETTLE_MAX_MS = 9_000;
/** A wait long enough for any in-flight message or slow disk write to complete. */
const LAST_REPAIRS_MS = 2_000;
/** Long enough for hinted handoff to time out on lost replies and retry. */
const HINTED_HANDOFF_MS = 3 * TOTAL_TIMEOUT_MS + HINT_SWEEP_PERIOD_MS;
const FINAL_TIMEOUT_MS = 1_500;

export function runPlan(plan: Plan, options: { readonly trace?: boolean } = {}): RunResult {
  const run = new PlanRun(plan, options.trace === true);
  let violation: Violation | undefined;
  try {
    run.runAndCheck();
  } catch (error) {
    violation = error instanceof Violation ? error : new Violation('no exceptions', describeError(error));
  }
  const { operations, steps, scans, ranges, memberSteps, layout, damaged, transcript, history } = run;
  return { violation, operations, steps, scans, ranges, memberSteps, layout, damaged, transcript, history };
}

class PlanRun {
  readonly #plan: Plan;
  readonly #watch = new InvariantChecker();
  readonly #cluster: SimCluster;
  readonly #ring: Ring;
  readonly #recorder: Recorder;
  readonly #faults: Faults;
  readonly #conditions: AsyncWriteConditions;
  readonly #transactions: TransactionWorkload | undefined;
  readonly #acknowledged: MutateRequest[] = [];
  #scanners: ReturnType<typeof beginScans> = [];
  readonly #unanswered: AttemptsOptions['unanswered'] = new Map();
  readonly transcript: string[] = [];
  memberSteps = 0;
  /** The policy in effect at the end of the run. */
  #policy: Policy;
  readonly #trace: (line: string) => void;

  constructor(plan: Plan, trace: boolean) {
    this.#plan = plan;
    this.#policy = plan.policy;
    this.#trace = trace
      ? (line) => {
          this.transcript.push(`${this.#cluster.scheduler.nowMs.toFixed(2).padStart(9)}  ${line}`);
        }
      : () => undefined;
    this.#cluster = new SimCluster(plan, trace ? traced(this.#watch, this.#trace) : this.#watch);
    this.#ring = new Ring({ nodes: plan.initialMembers ?? plan.nodes, replicas: plan.replicas });
    this.#watch.use((node) => this.#cluster.node(node).disk, {
      nodes: plan.nodes,
      keys: plan.keys,
      // With membership changes, any node may have been a replica of the key at the time of a reply.
      of: (key) => (plan.initialMembers === undefined ? this.#ring.replicasOf(key) : plan.nodes),
      keeps: (node, key) => plan.initialMembers === undefined || this.#cluster.node(node).keeps(key),
      reaches: (node, peer) => this.#cluster.node(node).reaches(peer),
      now: (node) => this.#cluster.node(node).now(),
    });
    this.#recorder = new Recorder(this.#cluster.scheduler);
    this.#faults = new Faults(this.#cluster, plan.faults, this.#trace);
    this.#conditions = new AsyncWriteConditions(plan, this.#cluster);
    this.#transactions = plan.transactions && new TransactionWorkload(this.#clientOptions);
  }

  get #clientOptions() {
    const onInvoke = (): void => {
      this.#checkExpiry();
      this.#conditions.readClocks();
      this.#faults.operationBegins();
      this.#conditions.readClocks();
    };
    return { plan: this.#plan, cluster: this.#cluster, unanswered: this.#unanswered, trace: this.#trace, onInvoke };
  }

  get operations(): number {
    return this.#transactions?.operations ?? this.#recorder.events.filter(({ type }) => type === 'invoke').length;
  }

  get history(): readonly HistoryEvent[] {
    return this.#recorder.events;
  }

  get scans(): number {
    return this.#scanners.reduce((sum, { completed }) => sum + completed, 0);
  }

  get ranges(): RangeCounts {
    return this.#watch.ranges.counts;
  }

  get layout(): Layout {
    return this.#cluster.layout;
  }

  get damaged(): number {
    return this.#faults.damaged;
  }

  get steps(): number {
    return this.#cluster.steps;
  }

  runAndCheck(): void {
    const cluster = this.#cluster;
    for (const node of cluster.nodes) node.start();
    cluster.run(LINKS_UP_MS, () => cluster.allReachEachOther());
    this.#scanners = beginScans({
      plan: this.#plan,
      cluster,
      ring: this.#ring,
      recorder: this.#recorder,
      ask: (node, request) => this.#ask(node, request),
      trace: this.#trace,
    });
    this.#runClients();
    for (const scanner of this.#scanners) scanner.stop();
    this.#transactions?.stop();
    this.#trace('heal');
    this.#faults.heal();
    this.#settle();
    this.#checkExpiry();
    checkClocksBounded(cluster.nodes);
    this.#conditions.readClocks();
    this.#alignClocks();
    this.#settleMembers();
    if (this.damaged > 0) checkDamageRepaired(cluster);
    this.#policy = settlePolicy(cluster, this.#plan.keys);
    const asyncWrites = staysUnderPcEc(this.#plan) ? this.#conditions.limits(this.history) : undefined;
    if (this.#transactions !== undefined) {
      if (this.#plan.transactions!.writesAtOne !== undefined) this.#drainHints();
      return this.#transactions.check((key) => this.#ring.replicasOf(key), asyncWrites);
    }
    this.#checkClockRecovery();
    this.#drainHints();
    for (const key of this.#plan.keys) this.#converge(key);
    const disks = cluster.machines.map(({ disk }) => disk);
    const lasting = valuesOn(disks);
    for (const key of this.#plan.keys) {
      const last = cluster.node(this.#ring.primary(key)).disk.synced(key);
      this.#watch.checkNoLostWrite(key, last, disks);
    }
    const discarded = disks.flatMap(conflictsOn).map((conflict) => ({
      key: conflict.key,
      version: formatVersion(conflict.discarded.version),
    }));
    for (const key of this.#plan.keys) this.#checkPurge(key);
    checkRunHistory({
      events: this.history,
      replicas: this.#plan.replicas,
      lasting,
      stored: this.#watch.storedValues,
      discarded,
      hasLost: this.#watch.hasLost,
      asyncWrites,
    });
  }

  #checkExpiry(): void {
    const { keys, lastingTtlMs, transactions } = this.#plan;
    if (lastingTtlMs !== undefined && transactions === undefined)
      checkNothingExpired(this.#cluster.machines, keys, lastingTtlMs);
  }

  #runClients(): void {
    const cluster = this.#cluster;
    const seen = new Map<string, Expectation>();
    let working = this.#plan.clients.length;
    for (const { name, operations } of this.#plan.clients) {
      const onDone = (): void => void (working -= 1);
      const shared = { ...this.#clientOptions, recorder: this.#recorder, seen, acknowledged: this.#acknowledged };
      if (this.#transactions === undefined) new SimClient({ ...shared, name, operations, onDone }).next();
      else this.#transactions.runClient(name, operations, onDone);
    }
    const before = cluster.membershipView.epoch;
    cluster.run(cluster.scheduler.nowMs + CLIENTS_MS, () => working === 0);
    this.memberSteps = cluster.membershipView.epoch - before;
  }

  /** Runs until every request is answered and all nodes consider each other reachable. */
  #settle(): void {
    const cluster = this.#cluster;
    const start = cluster.scheduler.nowMs;
    cluster.run(start + SETTLE_MIN_MS);
    cluster.run(start + SETTLE_MAX_MS, () => this.#open() === undefined && cluster.allReachEachOther());
    cluster.run(cluster.scheduler.nowMs + SETTLE_MIN_MS);
    const name = this.#open();
    if (name !== undefined) throw new Violation('every request is answered', name);
  }

  /** Waits for rebalancing to finish and checks the final membership. */
  #settleMembers(): void {
    const cluster = this.#cluster;
    const { scheduler } = cluster;
    cluster.runUntilRebalanced(scheduler.nowMs + REBALANCE_MS);
    if (!cluster.isAtRest) throw new Violation('rebalancing finishes', JSON.stringify(cluster.layout));
    cluster.membershipRequests.judge(cluster.layout);
    this.#ring.setMembership(cluster.layout);
    cluster.run(scheduler.nowMs + SETTLE_MAX_MS, () => cluster.allReachEachOther());
    cluster.run(scheduler.nowMs + SETTLE_MIN_MS);
  }

  #open(): string | undefined {
    for (const { host, name } of this.#unanswered.values()) if (host?.dead === false) return name;
    return undefined;
  }

  /** Synchronizes all clocks to a time later than every ballot and operation of the run. */
  #alignClocks(): void {
    const { scheduler, nodes } = this.#cluster;
    const operated = nodes.flatMap(({ disk }) => this.#plan.keys.map((key) => disk.synced(key)?.maxOpTime ?? 0));
    const highest = Math.max(this.#watch.highestBallotTime, ...operated, ...nodes.flatMap(unfinishedWriteTimes));
    const latest = Math.max(highest - EPOCH - scheduler.nowMs * 1_000, ...nodes.map(({ clock }) => clock.offset), 0);
    for (const { clock } of nodes) clock.set(latest + 1_000);
    this.#cluster.run(scheduler.nowMs + 3 * HEARTBEAT_MS);
    // Clock skew may have blocked the recovery of a node that lost its disk.
    this.#cluster.run(scheduler.nowMs + LINKS_UP_MS, () => this.#cluster.allReachEachOther());
  }

  #checkClockRecovery(): void {
    const { keys, seed: victim } = this.#plan;
    const { highestBallotTime } = this.#watch;
    const replicasOf = (key: string): readonly string[] => this.#ring.replicasOf(key);
    checkFastClockRecovery(this.#cluster, {
      keys,
      replicasOf,
      victim,
      highestBallotTime,
      ask: (...what) => this.#ask(...what),
    });
    this.#alignClocks();
  }

  /** Checks that hinted handoff delivers every hint. */
  #drainHints(): void {
    const { scheduler, nodes } = this.#cluster;
    const kept = (): string[] => nodes.flatMap(({ disk }) => disk.metadata('hint', 1).map(({ name }) => name));
    this.#cluster.run(scheduler.nowMs + HINTED_HANDOFF_MS, () => kept().length === 0);
    const left = kept();
    if (left.length > 0) throw new Violation('every hint is delivered', JSON.stringify(left));
  }

  /** Checks that the replicas are identical after a successful read at ALL (invariant 8). */
  #converge(key: string): void {
    const cluster = this.#cluster;
    const nodes = this.#ring.replicasOf(key).map((name) => cluster.node(name));
    const consistent = prefersConsistency(this.#policy);
    if (!consistent) this.#touchAll(key, nodes);
    this.#finalRead(key, nodes);
    const { scheduler } = cluster;
    cluster.run(scheduler.nowMs + 200);
    // A concurrent repair may still be in flight to the last replica.
    cluster.run(scheduler.nowMs + LAST_REPAIRS_MS, () => describeDivergence(key, nodes) === undefined);
    const left = describeDivergence(key, nodes);
    if (left !== undefined)
      throw new Violation('convergence', `the replicas of ${key} still differ after a read at ALL: ${left}`);
  }

  #checkPurge(key: string): void {
    this.#trace(`purge ${key}`);
    checkTombstonePurge(this.#cluster, {
      key,
      graceMs: this.#plan.graceMs,
      replicas: this.#ring.replicasOf(key).map((name) => this.#cluster.node(name)),
      // Do not resend old writes after a disk loss: a write whose only copy was lost would legitimately apply again.
      acknowledged: this.#watch.hasLost ? [] : this.#acknowledged.filter((request) => request.key === key),
      ask: (node, request) => this.#ask(node, request),
    });
  }

  #finalRead(key: string, nodes: readonly SimNode[]): void {
    let last: Reply | undefined;
    for (let attempt = 0; attempt < 6; attempt += 1) {
      const process = `final${attempt}`;
      this.#recorder.invoke({ process, key, kind: 'get', final: true });
      const node = nodes[attempt % nodes.length]!;
      last = this.#ask(node, { kind: 'get', key, level: 'ALL', timeoutMs: FINAL_TIMEOUT_MS, allowStale: false });
      this.#trace(`final read of ${key} at ${node.name}: ${last === undefined ? 'no answer' : describeReply(last)}`);
      if (last?.kind === 'value' && !last.receipt.degraded) {
        this.#recorder.ok({ process, key, kind: 'get' }, last);
        return;
      }
      this.#recorder.ended('fail', { process, key, kind: 'get' }, last?.kind === 'error' ? last.error.code : 'TIMEOUT');
    }
    throw new Violation('a healed cluster answers', `read of ${key} at ALL: ${JSON.stringify(last)}`);
  }

  /**
   * Forces a key's replicas to converge by sending them all a conditional delete whose condition is false. This is
   * needed under consistency policies in which reads do not repair replicas.
   */
  #touchAll(key: string, nodes: readonly SimNode[]): void {
    const expect = parseVersion('1.0.0.00000000000000ff')!;
    for (let attempt = 0; attempt < 6; attempt += 1) {
      const node = nodes[attempt % nodes.length]!;
      const id = node.mint(key);
      if (id === undefined) continue;
      const operation = makeOperation(id, 'consensus', { kind: 'delete', expect });
      const reply = this.#ask(node, {
        kind: 'mutate',
        key,
        level: 'ALL',
        timeoutMs: FINAL_TIMEOUT_MS,
        operation,
        idempotencyKey: null,
      });
      this.#trace(`final touch of ${key} at ${node.name}: ${reply === undefined ? 'no answer' : describeReply(reply)}`);
      if (
        reply?.kind === 'error' &&
        reply.error.code === 'CONDITION_FAILED' &&
        describeDivergence(key, nodes) === undefined
      )
        return;
    }
    throw new Violation('a healed cluster answers', `no conditional delete of ${key} at ALL synchronized the replicas`);
  }

  #ask(node: SimNode, request: Parameters<SimNode['execute']>[0]): Reply | undefined {
    let reply: Reply | undefined;
    const { scheduler } = this.#cluster;
    scheduler.after(0, node.host, () => {
      node.execute(request, (answer) => {
        reply = answer;
      });
    });
    this.#cluster.run(scheduler.nowMs + request.timeoutMs + 1_000, () => reply !== undefined);
    return reply;
  }
}
