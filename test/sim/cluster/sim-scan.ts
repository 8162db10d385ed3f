/**
 * A client that scans repeatedly with `scan` requests, through random coordinators. Each page enters the history as
 * one read per key, so that the checkers judge it like a get.
 */
import type { Level } from '../../../src/core/level.js';
import type { PageReply, Reply, ScanRequest } from '../../../src/core/requests/request.js';
import { compareInScanOrder, isInRange, rangeAfterKey, type KeyRange } from '../../../src/core/scan/key-range.js';
import type { Moment, Recorder } from '../checkers/recorder.js';
import { checkScan } from '../checkers/scan-checker.js';
import { Violation } from '../checkers/violation.js';
import { staysUnderPcEc } from '../plan/mixed-levels.js';
import type { Plan, ScanPlan } from '../plan/plan.js';
import type { Prng } from '../plan/prng.js';
import type { SimCluster } from './sim-cluster.js';

export interface SimScanOptions {
  readonly plan: Plan;
  readonly scan: ScanPlan;
  readonly cluster: SimCluster;
  readonly recorder: Recorder;
  readonly random: Prng;
  readonly name: string;
  /** Keys that every replica holds for the entire run. */
  readonly lasting: readonly string[];
  readonly trace: (line: string) => void;
}

/** The settings of one scan, and the keys that it has returned so far. */
interface Progress {
  readonly range: KeyRange;
  readonly level: Level;
  readonly returns: ScanRequest['returns'];
  readonly shown: string[];
}

const ANSWER_MS = 400;
/** Bounds the length of the history when the other clients are slow. */
const PAGES_MAX = 150;

export class SimScan {
  readonly #options: SimScanOptions;
  /** The coordinator changes only sometimes, because a node must see a deleted span twice to skip it. */
  #coordinator: string;
  #pages = 0;
  #stopped = false;
  /** The number of completed scans. */
  completed = 0;

  constructor(options: SimScanOptions) {
    this.#options = options;
    this.#coordinator = options.random.pick(options.cluster.nodes).name;
  }

  start(): void {
    const { random, plan, scan } = this.#options;
    const bound = (): string => (random.chance(0.15) ? random.pick([...plan.keys, ...scan.deleted]) : '');
    const range = { from: bound(), to: bound(), reverse: random.chance(0.3) };
    const level = random.pick(['ONE', 'QUORUM', 'QUORUM', 'QUORUM', 'QUORUM', 'ALL'] as const);
    const returns = random.chance(0.7) ? 'values' : random.pick(['keys', 'candidates', 'records'] as const);
    this.#next({ range, level, returns, shown: [] }, range);
  }

  stop(): void {
    this.#stopped = true;
  }

  #next(progress: Progress, rest: KeyRange): void {
    const { cluster, random, plan } = this.#options;
    cluster.scheduler.atTime(random.around(Math.max(5, plan.workload.thinkMs / 2)), undefined, () => {
      if (!this.#stopped && this.#pages < PAGES_MAX) this.#readPage(progress, rest);
    });
  }

  #readPage(progress: Progress, rest: KeyRange): void {
    const { cluster, random, recorder, scan, lasting, name, trace } = this.#options;
    if (random.chance(0.05)) this.#coordinator = random.pick(cluster.machines).name;
    const { level, returns, range, shown } = progress;
    const limit = random.pick([scan.pageRecords, 50, 50]);
    const graceMs = random.pick([0, 100]);
    const timeoutMs = random.pick([40, ANSWER_MS, ANSWER_MS]);
    const request: ScanRequest = { kind: 'scan', ...rest, level, returns, limit, graceMs, timeoutMs };
    const label = `${name}.${(this.#pages += 1)}`;
    const began = recorder.moment();
    trace(`${label} via ${this.#coordinator}: ${JSON.stringify(request)}`);
    this.#ask(request, (reply) => {
      if (this.#stopped) return;
      if (reply?.kind !== 'page') {
        trace(`${label} fails`);
        this.#coordinator = random.pick(cluster.nodes).name;
        return random.chance(0.5) ? this.start() : this.#next(progress, rest);
      }
      trace(`${label} ends: [${reply.keys.join()}] through ${reply.through}`);
      this.#checkPage(request, reply);
      this.#record(label, began, request, reply);
      shown.push(...reply.keys);
      if (reply.through !== null) return this.#next(progress, rangeAfterKey(rest, reply.through));
      checkScan(range, shown, lasting);
      this.completed += 1;
      this.start();
    });
  }

  /** Calls `done` exactly once, with undefined on timeout. */
  #ask(request: ScanRequest, done: (reply: Reply | undefined) => void): void {
    const { cluster, random } = this.#options;
    const { scheduler } = cluster;
    const node = cluster.node(this.#coordinator);
    let isOver = false;
    const end = (reply?: Reply): void => {
      if (isOver) return;
      isOver = true;
      done(reply);
    };
    scheduler.atTime(2 * ANSWER_MS, undefined, end);
    scheduler.after(random.around(1), node.host, () => {
      node.execute(request, (reply) => scheduler.after(random.around(1), undefined, () => end(reply)));
    });
  }

  #checkPage(request: ScanRequest, page: PageReply): void {
    const { scan, lasting } = this.#options;
    const { keys, items, through } = page;
    const isWellFormed =
      keys.length <= request.limit &&
      items.length === (request.returns === 'values' ? keys.length : 0) &&
      (through === null || isInRange(through, request)) &&
      keys.every((key) => covers(request, page, key));
    if (!isWellFormed) throw new Violation('a page matches its request', JSON.stringify({ request, keys, through }));
    checkScan(
      request,
      keys,
      lasting.filter((key) => covers(request, page, key)),
    );
    const isConfirmed = request.returns === 'values' || request.returns === 'keys';
    const ghost = keys.find((key) => isConfirmed && scan.deleted.includes(key));
    if (ghost !== undefined) throw new Violation('a scan returns no deleted key', ghost);
  }

  #record(label: string, began: Moment, request: ScanRequest, page: PageReply): void {
    const { plan, recorder } = this.#options;
    for (const key of plan.keys.filter((one) => covers(request, page, one))) {
      const at = page.keys.indexOf(key);
      const call = { process: `${label}/${key}`, key, kind: 'get' } as const;
      const item = page.items[at];
      if (item !== undefined) recorder.read(call, began, item);
      else if (at < 0 && request.level !== 'ONE' && staysUnderPcEc(plan)) recorder.read(call, began, 'absent');
    }
  }
}

function covers(request: KeyRange, { through }: PageReply, key: string): boolean {
  return isInRange(key, request) && (through === null || compareInScanOrder(request, key, through) <= 0);
}
