/**
 * Runs random transactions, snapshots, scans and single-key calls on shared keys, and checks strict serializability.
 */
import { mayBeDropped, type AsyncWriteLimits } from '../../../chaos/checkers/async-writes.js';
import type { HistoryReceipt } from '../../../chaos/history.js';
import { IDEMPOTENCY_LIFETIME_MS } from '../../../src/core/defaults.js';
import type { Ballot } from '../../../src/core/register/ballot.js';
import { isAddition } from '../../../src/core/register/counter.js';
import { decodeInteger } from '../../../src/core/register/stored-integer.js';
import {
  OUTCOME_LOOKUP,
  makeOperation,
  type Expectation,
  type Mutation,
} from '../../../src/core/register/operation.js';
import type { MutateRequest, Reply, Request, ValueReply } from '../../../src/core/requests/request.js';
import { slotKey } from '../../../src/core/transaction/slot.js';
import { failedKeyOf, isMismatch, sumsByKey } from '../../../src/core/transaction/transaction-replies.js';
import { transactionOf, type TransactionItem } from '../../../src/core/register/transaction.js';
import { text } from '../checkers/recorder.js';
import { describeReply } from '../checkers/transcript.js';
import { Violation } from '../checkers/violation.js';
import type { SimClientOptions } from '../cluster/sim-client.js';
import type { SimNode } from '../cluster/sim-node.js';
import { nodesFor, staysUnderPcEc } from '../plan/mixed-levels.js';
import { Prng } from '../plan/prng.js';
import { modelledValue } from './modelled-values.js';
import { effectsOf, gatedItems, plainWrite, varied } from './random-writes.js';
import { hasSerialOrder, type Step, type Values } from './serial-order.js';

type Options = Pick<SimClientOptions, 'plan' | 'cluster' | 'unanswered' | 'trace' | 'onInvoke'>;

interface Write {
  readonly step: Step;
  readonly request: MutateRequest;
  /** Whether each attempt is a new call of `client.transaction` with one idempotency key. Its failure is not final. */
  readonly isRerun: boolean;
  /** The attempts that were sent and not definitely refused. */
  unresolved: number;
}

/** The first acknowledgement of a write at ONE, which does not say that the write has been applied. */
interface EarlyReply {
  readonly timeMs: number;
  readonly receipt: HistoryReceipt;
}

const UNLOCKED_WITHIN_MS = 10_000;
const FINAL_TIMEOUT_MS = 4_000;
const GATED_SHARE = 0.4;
const KINDS = [
  'commit',
  'commit',
  'commit',
  'commit',
  'write',
  'snapshot',
  'snapshot',
  'get',
  'get',
  'scan',
  'check',
  'check',
  'check',
] as const;

export class TransactionWorkload {
  readonly #keys: readonly string[];
  readonly #random: Prng;
  readonly #steps: Step[] = [];
  readonly #writes = new Map<string, Write>();
  /** The last linearizable read of each key. */
  readonly #seen = new Map<string, { expect: Expectation; value: string | null }>();
  /** The values of transactions that any read has returned, at any level. */
  readonly #revealed = new Set<string>();
  readonly #earlyReplies = new Map<Step, EarlyReply>();
  /** The time of each position in the order of events. */
  readonly #eventTimesMs: number[] = [];
  #isStopped = false;

  constructor(private readonly options: Options) {
    this.#keys = options.plan.transactions!.keys;
    this.#random = new Prng(options.plan.seed, 'transaction workload');
  }

  /** The number of operations that took effect or returned a linearizable result. */
  get operations(): number {
    return this.#steps.filter(({ outcome }) => outcome === 'applied').length;
  }

  runClient(client: string, operations: number, done: () => void): void {
    const { cluster, plan, onInvoke } = this.options;
    if (operations === 0) return done();
    cluster.scheduler.atTime(this.#random.around(plan.workload.thinkMs), undefined, () => {
      if (this.#isStopped) return;
      const timeoutMs = this.#random.between(plan.workload.timeoutMs.low, plan.workload.timeoutMs.high);
      let hasEnded = false;
      const next = (): void => {
        if (!hasEnded) this.runClient(client, operations - 1, done);
        hasEnded = true;
      };
      onInvoke();
      const kind = this.#random.pick(KINDS);
      const name = `${client}.${operations}`;
      const { counters, writesAtOne } = plan.transactions!;
      if (writesAtOne !== undefined && this.#random.chance(writesAtOne)) this.#writeAtOne(name, timeoutMs, next);
      else if (counters !== undefined && this.#random.chance(GATED_SHARE))
        this.#write(name, 'commit', timeoutMs, next, gatedItems(this.#random, this.#keys[0]!, this.#keys.at(-1)!));
      else if (kind === 'commit' || kind === 'write') this.#write(name, kind, timeoutMs, next);
      else if (kind === 'check') this.#readAndCheck(name, timeoutMs, next);
      else this.#read(name, this.#readRequest(kind, this.#someKeys(), timeoutMs), next);
      cluster.scheduler.atTime(timeoutMs + 50, undefined, next);
    });
  }

  stop(): void {
    this.#isStopped = true;
  }

  /** Call when the cluster has healed. */
  check(replicasOf: (key: string) => readonly string[], limits: AsyncWriteLimits | undefined): void {
    const { cluster } = this.options;
    const isLocked = (key: string): boolean =>
      replicasOf(key).some((node) => cluster.node(node).disk.synced(key)?.state?.intent != null);
    cluster.run(cluster.scheduler.nowMs + UNLOCKED_WITHIN_MS, () => !this.#keys.some(isLocked));
    if (this.#keys.some(isLocked)) throw new Violation('no key stays locked', this.#keys.filter(isLocked).join());
    for (const write of this.#writes.values())
      if (write.step.outcome === 'unknown' && write.request.level !== 'ONE' && this.#isRemembered(write))
        this.#await((done) => this.#resolve(write, done));
    const healedAt = this.#nextEvent();
    const snapshot = (): boolean =>
      this.#await((done) => this.#read('final', this.#readRequest('snapshot', this.#keys, FINAL_TIMEOUT_MS), done))
        ?.kind === 'snapshot';
    if (![1, 2, 3].some(snapshot)) throw new Violation('a healed cluster answers', 'the final snapshot failed');
    for (const write of this.#writes.values()) if (write.unresolved === 0) this.#decide(write, 'notApplied');
    for (const name of this.#revealed) this.#decide(this.#writes.get(name)!, 'applied');
    for (const [step, reply] of this.#earlyReplies) this.#constrain(step, reply, limits!, healedAt);
    const records = [...this.#writes.values()].filter(({ isRerun }) => isRerun).map(({ step }) => recordOf(step));
    const verdict = hasSerialOrder(this.#steps, [...this.#keys, ...records]);
    if (verdict === true) return;
    const history = this.#steps.map((step) => JSON.stringify(step)).join('\n');
    throw new Violation(verdict === false ? 'strict serializability' : 'the search reaches a verdict', history);
  }

  /** Keeps a write at ONE from undoing later writes, and requires it by `healedAt` unless it may have been dropped. */
  #constrain(step: Step, { timeMs, receipt }: EarlyReply, limits: AsyncWriteLimits, healedAt: number): void {
    const times = this.#eventTimesMs;
    const first = times.findIndex((one) => one > timeMs + limits.clockSkewMs);
    if (first >= 0) step.supersededFrom = first;
    const [key] = Object.keys(step.writes) as [string];
    const startMs = times[step.start]!;
    const endMsOf = (one: Step): number => this.#earlyReplies.get(one)?.timeMs ?? times[one.end] ?? Infinity;
    const others = this.#steps.filter((one) => one !== step && (key in one.writes || key in (one.updates ?? {})));
    const mayBeSuperseded = others.some(
      (one) => one.outcome !== 'notApplied' && endMsOf(one) + limits.clockSkewMs >= startMs,
    );
    const endsMs = others.map((one) => Math.min(endMsOf(one), times[healedAt]!));
    if (receipt.superseded || mayBeSuperseded || mayBeDropped({ startMs, receipt }, endsMs, limits)) return;
    Object.assign(step, { outcome: 'applied', end: healedAt });
  }

  /** Aligning the clocks can advance them by days, after which an idempotency key counts as unused (rule 20). */
  #isRemembered({ request }: Write): boolean {
    const ageMs = (this.options.cluster.nodes[0]!.now() - request.operation.id.time) / 1_000;
    return request.idempotencyKey === null || ageMs < IDEMPOTENCY_LIFETIME_MS;
  }

  /** Reads keys one by one, as `client.transaction` does, and then checks them all and writes at most one. */
  #readAndCheck(name: string, timeoutMs: number, done: () => void): void {
    const keys = this.#someKeys();
    let left = keys.length;
    const check = (): void => {
      if (--left > 0 || this.#isStopped) return;
      const items = keys.map((key) => ({ key, expect: this.#seen.get(key)?.expect ?? 'absent', write: null }));
      if (this.#random.chance(0.7))
        return this.#write(name, 'commit', timeoutMs, done, [this.#item(name, keys[0]!, 'commit'), ...items.slice(1)]);
      const start = this.#nextEvent();
      const reads = Object.fromEntries(keys.map((key) => [key, this.#seen.get(key)?.value ?? null]));
      this.#send(name, this.#request(this.#slot(), transactionOf('validate', items), timeoutMs), (reply) => {
        if (reply.kind === 'mutated') this.#addStep(name, start, { reads });
        done();
      });
    };
    for (const key of keys) this.#read(name, this.#readRequest('get', [key], timeoutMs), check);
  }

  #write(name: string, kind: 'commit' | 'write', timeoutMs: number, done: () => void, given?: TransactionItem[]): void {
    const random = this.#random;
    const { hedges, retries, lateCopies } = this.options.plan.workload;
    const items =
      given ??
      (kind === 'commit' ? this.#someKeys() : [random.pick(this.#keys)]).map((key) => this.#item(name, key, kind));
    const reads = items
      .filter(({ expect }) => expect !== null)
      .map(({ key, expect }) => [key, expect === 'absent' ? null : this.#seen.get(key)!.value]);
    const action = random.chance(0.2) ? 'try' : 'commit';
    const opId = random.chance(0.4) ? name : null;
    const isRerun = kind === 'commit' && action === 'try' && opId !== null && random.chance(0.5);
    const { writes, updates } = effectsOf(items);
    const step = this.#addStep(name, this.#nextEvent(), {
      reads: Object.fromEntries(reads) as Values,
      writes: isRerun ? { ...writes, [recordOf({ name })]: name } : writes,
      updates,
      outcome: 'unknown',
      end: Infinity,
    });
    const create = (): MutateRequest =>
      kind === 'commit'
        ? { ...this.#request(this.#slot(), transactionOf(action, items), timeoutMs), idempotencyKey: opId }
        : this.#request(items[0]!.key, singleWrite(items[0]!), timeoutMs);
    const write = { step, request: create(), isRerun, unresolved: 0 };
    this.#writes.set(name, write);
    this.options.trace(`${kind} ${JSON.stringify(step)}`);
    const attempt = (left: number): void => {
      // Another process repeats an idempotency key under its own operation id, and in another slot.
      const isNew = isRerun || (write.request.idempotencyKey !== null && action === 'commit' && random.chance(0.5));
      const request = isNew ? create() : write.request;
      const start = isRerun ? this.#nextEvent() : step.start;
      write.unresolved += 1;
      this.#send(name, request, (reply) => {
        this.#onWriteReply(write, start, reply);
        if (step.outcome !== 'unknown' || this.#isStopped) done();
        else if (left > 0 && random.chance(retries)) attempt(left - 1);
        else if (random.chance(0.5)) this.#resolve(write, done);
        else done();
      });
    };
    attempt(2);
    const { scheduler } = this.options.cluster;
    if (random.chance(hedges)) scheduler.atTime(random.around(20), undefined, () => attempt(0));
    if (random.chance(lateCopies)) scheduler.atTime(random.between(20, 350), undefined, () => attempt(0));
  }

  #writeAtOne(name: string, timeoutMs: number, done: () => void): void {
    const { plan, cluster, trace } = this.options;
    const random = this.#random;
    const key = random.pick(this.#keys);
    const item = {
      key,
      expect: null,
      write: plainWrite(random, name, plan.transactions!.counters?.includes(key) === true),
    };
    const step = this.#addStep(name, this.#nextEvent(), { ...effectsOf([item]), outcome: 'unknown', end: Infinity });
    const operation = makeOperation(this.#newId(), 'lww', singleWrite(item));
    const request: MutateRequest = { kind: 'mutate', key, level: 'ONE', operation, idempotencyKey: null, timeoutMs };
    const write = { step, request, isRerun: false, unresolved: 0 };
    this.#writes.set(name, write);
    trace(`write at ONE ${JSON.stringify(step)}`);
    const attempt = (): void => {
      write.unresolved += 1;
      this.#send(name, request, (reply) => {
        if (reply.kind === 'error' && reply.error.definite) write.unresolved -= 1;
        if (reply.kind === 'mutated' && !this.#earlyReplies.has(step))
          this.#earlyReplies.set(step, { timeMs: cluster.scheduler.nowMs, receipt: reply.receipt });
        done();
      });
    };
    attempt();
    if (random.chance(plan.workload.hedges)) cluster.scheduler.atTime(random.around(20), undefined, attempt);
    if (random.chance(plan.workload.lateCopies)) cluster.scheduler.atTime(random.between(20, 350), undefined, attempt);
  }

  #item(name: string, key: string, kind: 'commit' | 'write'): TransactionItem {
    const random = this.#random;
    const expect = random.chance(0.4) ? (this.#seen.get(key)?.expect ?? 'absent') : null;
    if (kind === 'commit' && expect !== null && random.chance(0.3)) return { key, expect, write: null };
    const value = random.chance(0.2) ? null : new TextEncoder().encode(name);
    const put = { value, encoding: 'bytes', ttlMs: 0 } as const;
    const { counters } = this.options.plan.transactions!;
    if (counters === undefined || value === null) return { key, expect, write: put };
    const write = varied(random, put, { isCounter: counters.includes(key), mayKeepExpiry: kind === 'commit' });
    return { key, expect: kind === 'write' && isAddition(write) ? null : expect, write };
  }

  #onWriteReply(write: Write, start: number, reply: Reply): void {
    const { step, request, isRerun } = write;
    const { mutation } = request.operation;
    if (reply.kind === 'mutated') {
      this.#decide(write, 'applied');
      const sums = mutation.kind === 'transaction' ? sumsByKey(mutation, reply) : { [request.key]: reply.counter };
      for (const [key, update] of Object.entries(step.updates!))
        if (update.kind === 'increment' && sums !== undefined && (update.result ??= sums[key]) !== sums[key])
          throw new Violation('one outcome per operation', `${step.name} gave ${update.result}, and then ${sums[key]}`);
    } else if (isMismatch(reply)) {
      if (isRerun) write.unresolved -= 1;
      else this.#decide(write, 'notApplied');
      const key = mutation.kind === 'transaction' ? failedKeyOf(mutation, reply) : request.key;
      if (key !== undefined) this.#addStep(step.name, start, failureOf(write, key, reply.counter));
    } else if (reply.kind === 'error' && reply.error.definite) write.unresolved -= 1;
  }

  #resolve(write: Write, done: (reply: Reply) => void): void {
    const { request, step } = write;
    const lookUp = request.operation.mutation.kind === 'transaction' ? transactionOf('resolve', []) : OUTCOME_LOOKUP;
    const operation = makeOperation(
      request.idempotencyKey === null ? request.operation.id : this.#newId(),
      'consensus',
      lookUp,
    );
    this.#send(`resolve ${step.name}`, { ...request, operation, timeoutMs: FINAL_TIMEOUT_MS }, (reply) => {
      if (reply.kind === 'mutated') this.#decide(write, 'applied');
      else if (isMismatch(reply)) this.#decide(write, 'notApplied');
      done(reply);
    });
  }

  #decide({ step }: Write, outcome: Step['outcome']): void {
    if (step.outcome === outcome) return;
    if (step.outcome !== 'unknown')
      throw new Violation('one outcome per operation', `${step.name} was ${step.outcome}, and then ${outcome}`);
    step.outcome = outcome;
    step.end = this.#nextEvent();
  }

  #readRequest(kind: 'snapshot' | 'get' | 'scan', keys: readonly string[], timeoutMs: number): Request {
    const level = this.#random.pick(['ONE', 'QUORUM', 'QUORUM', 'QUORUM', 'ALL'] as const);
    if (kind === 'get') return { kind, key: keys[0]!, level, allowStale: false, timeoutMs };
    if (kind === 'scan')
      return { kind, from: 't', to: 'u', reverse: false, limit: 10, returns: 'values', level, timeoutMs };
    const items = keys.map((key) => ({ key, expect: null, write: null }));
    return this.#request(this.#slot(), transactionOf('snapshot', items), timeoutMs);
  }

  #read(name: string, request: Request, done: (reply: Reply) => void): void {
    const start = this.#nextEvent();
    const record = (
      keys: readonly string[],
      readOf: (key: string) => ValueReply | undefined,
      isLinearizable: boolean,
    ): void => {
      const reads = Object.fromEntries(keys.map((key) => [key, this.#observe(key, readOf(key), isLinearizable)]));
      if (isLinearizable) this.#addStep(name, start, { reads });
    };
    const isExact = 'level' in request && request.level !== 'ONE' && staysUnderPcEc(this.options.plan);
    this.#send(name, request, (reply) => {
      if (reply.kind === 'value' && request.kind === 'get')
        record([request.key], () => reply, reply.receipt.guarantee === 'linearizable' || isExact);
      else if (reply.kind === 'page' && request.kind === 'scan') {
        for (const key of this.#keys.filter((one) => one <= (reply.through ?? 'u')))
          record([key], () => reply.items[reply.keys.indexOf(key)], isExact);
      } else if (
        reply.kind === 'snapshot' &&
        request.kind === 'mutate' &&
        request.operation.mutation.kind === 'transaction'
      ) {
        // These keys get no LWW writes, so a snapshot is exact under every policy.
        const { values } = reply;
        record(
          request.operation.mutation.items.map(({ key }) => key),
          (key) => values.get(key),
          true,
        );
      }
      done(reply);
    });
  }

  #observe(key: string, read: ValueReply | undefined, isLinearizable: boolean): string | null {
    const integer = read?.value == null ? undefined : decodeInteger({ ...read, value: read.value })?.integer;
    const content = integer ?? (read?.value == null ? null : text(read.value));
    const value = content === null ? null : modelledValue(content, read!.expiresAt !== undefined);
    if (isLinearizable) this.#seen.set(key, { value, expect: value === null ? 'absent' : read!.version });
    if (typeof content === 'string' && this.#writes.get(content)!.request.key !== key) this.#revealed.add(content);
    return value;
  }

  #nextEvent(): number {
    return this.#eventTimesMs.push(this.options.cluster.scheduler.nowMs) - 1;
  }

  #addStep(name: string, start: number, fields: Partial<Step>): Step {
    const step: Step = {
      name,
      start,
      end: this.#nextEvent(),
      outcome: 'applied',
      reads: {},
      rejects: {},
      writes: {},
      ...fields,
    };
    this.#steps.push(step);
    return step;
  }

  #send(name: string, request: Request, onReply: (reply: Reply) => void): void {
    const { cluster, plan, unanswered, trace } = this.options;
    const { clientDelayMs, clientDrop } = plan.workload;
    const node = this.#random.pick(nodesFor(request, cluster.nodes, plan.workload));
    const { host } = node;
    if (!node.running) return;
    cluster.scheduler.after(this.#random.around(clientDelayMs), host, () => {
      const arrival = { host, name: `${name} at ${node.name}` };
      unanswered.set(arrival, arrival);
      trace(`${name} arrives at ${node.name}`);
      node.execute(request, (reply) => {
        if (!unanswered.delete(arrival)) throw new Violation('every request is answered once', arrival.name);
        trace(`${node.name} answers ${name}: ${describeReply(reply)}`);
        if (this.#isStopped || !this.#random.chance(clientDrop))
          cluster.scheduler.after(this.#random.around(clientDelayMs), undefined, () => onReply(reply));
      });
    });
  }

  #await(start: (done: (reply: Reply) => void) => void): Reply | undefined {
    const { cluster } = this.options;
    let result: Reply | undefined;
    start((reply) => (result = reply));
    cluster.run(cluster.scheduler.nowMs + FINAL_TIMEOUT_MS + 1_000, () => result !== undefined);
    return result;
  }

  #request(key: string, mutation: Mutation, timeoutMs: number): MutateRequest {
    const operation = makeOperation(this.#newId(), 'consensus', mutation);
    // All checked versions come from linearizable reads.
    const hasFirstReads = (mutation.kind === 'transaction' && this.#random.chance(0.5)) || undefined;
    return { kind: 'mutate', key, level: 'QUORUM', operation, idempotencyKey: null, timeoutMs, hasFirstReads };
  }

  #newId(): Ballot {
    return { time: this.#someNode().now(), node: 'client', incarnation: this.#random.hex64(), sub: 0 };
  }

  #someNode(): SimNode {
    return this.#random.pick(this.options.cluster.nodes);
  }

  #slot(): string {
    return slotKey(this.#random.below(this.options.plan.transactions!.slots));
  }

  #someKeys(): string[] {
    return this.#random.shuffle(this.#keys).slice(0, this.#random.pick([2, 2, 3, 6]));
  }
}

/** The key that stands for a transaction's idempotency record in the model. */
function recordOf({ name }: Pick<Step, 'name'>): string {
  return `record of ${name}`;
}

/**
 * Returns what a failure says about the keys. An increment is refused only at an instant when all checks hold, and no
 * transaction fails after a commit with its idempotency key.
 */
function failureOf({ step, isRerun }: Write, key: string, result: number | string | undefined): Partial<Step> {
  const { reads, updates } = step;
  const [update, uncommitted] = [updates![key], isRerun ? { [recordOf(step)]: null } : {}];
  if (update?.kind === 'increment' && result !== undefined)
    return { reads: { ...reads, ...uncommitted }, updates: { [key]: { ...update, result } } };
  return { reads: uncommitted, rejects: key in reads ? { [key]: reads[key]! } : {} };
}

function singleWrite({ expect, write }: TransactionItem): Mutation {
  if (isAddition(write)) return write;
  const { value, encoding, ttlMs } = write!;
  return value === null ? { kind: 'delete', expect } : { kind: 'put', value, encoding, ttlMs, expect };
}
