/**
 * Simulates an outage of some nodes, and checks that no read at ONE misses a write that the others made meanwhile
 * (docs/protocol.md rule 9). Each check throws on failure.
 */
import assert from 'node:assert/strict';
import { majority } from '../../../src/core/level.js';
import { Ring } from '../../../src/core/placement/ring.js';
import { replicationFormOf, type Policy } from '../../../src/core/policy.js';
import { makeOperation } from '../../../src/core/register/operation.js';
import type { Reply, Request, ValueReply } from '../../../src/core/requests/request.js';
import { NULL_OBSERVER } from '../checkers/observer.js';
import { SimCluster } from '../cluster/sim-cluster.js';
import { Prng } from '../plan/prng.js';
import { planOfScenario } from '../scenarios/scenario-plan.js';

/** `deaf` nodes receive nothing, and `mute` nodes send nothing. The peers of `uncalled` nodes cannot call them. */
const FAULTS = ['cut', 'stalled', 'deaf', 'mute', 'uncalled', 'paused'] as const;

export interface Outage {
  readonly seed: number;
  readonly policy: Policy;
  readonly nodes: number;
  readonly replicas: number;
  readonly fault: (typeof FAULTS)[number];
  readonly minority: readonly string[];
  readonly lastsMs: number;
  /** A node of the majority that crashes at the end of the outage, and stays down. */
  readonly lost?: string | undefined;
  /** How long after the outage the minority's repair requests are held back. */
  readonly repairDelayMs: number;
}

const KEYS = Array.from({ length: 12 }, (_, at) => `key/${at}`);
const GET = { kind: 'get', level: 'ONE', allowStale: false, timeoutMs: 1_000 } as const;
const SCAN = { kind: 'scan', level: 'ONE', from: '', to: '', reverse: false, limit: 100, timeoutMs: 1_000 } as const;
/** By this time, every node has noticed the fault. */
const DETECTION_MS = 1_400;
/** Covers the probation of a link, and is well below the period of anti-entropy. */
const RECOVERY_MS = 3_000;
const READ_PERIOD_MS = 40;

class OutageRun extends SimCluster {
  readonly #ring = new Ring(this.layout);
  /** The acknowledged value of each key that has one. */
  readonly #values = new Map<string, number>();
  readonly #others: readonly string[];

  constructor(private readonly outage: Outage) {
    const names = Array.from({ length: outage.nodes }, (_, at) => `n${at + 1}`);
    const plan = planOfScenario(outage.policy, names, outage.replicas);
    const [network, disk] = [
      { ...plan.network, delayMs: 5 },
      { ...plan.disk, segmentBytes: 1 << 20 },
    ];
    super({ ...plan, seed: outage.seed, graceMs: 60_000, network, disk }, NULL_OBSERVER);
    this.#others = names.filter((name) => !outage.minority.includes(name));
  }

  check(): void {
    const { lastsMs, lost, minority, repairDelayMs } = this.outage;
    for (const node of this.nodes) node.start();
    this.run(5_000, () => this.allReachEachOther());
    for (const key of KEYS.slice(0, 8)) this.#write(key, 1, 'ALL');
    this.#pass(1_000);
    this.#beginFault();
    this.#pass(DETECTION_MS);
    const writable = this.#keysWithMajority(this.#others);
    for (const key of writable.filter((_, at) => at % 2 === 0)) this.#write(key, 2, 'QUORUM');
    this.#pass(lastsMs - DETECTION_MS);
    // Periodic anti-entropy would skip some of these writes as too recent.
    for (const key of writable) this.#write(key, KEYS.indexOf(key) % 3 === 0 ? undefined : 3, 'QUORUM');
    this.#pass(100);
    assert.deepEqual(this.#readAll(this.#others, writable), [], 'the majority reads locally during the outage');

    if (lost !== undefined) this.node(lost).crash();
    this.network.healAll();
    for (const way of minority.flatMap((name) => this.#others.map((other) => `repair ${name}>${other}`)))
      this.network.cut(way, true);
    this.scheduler.atTime(repairDelayMs, undefined, () => this.network.healAll());
    for (const name of minority) this.node(name).setStopped(false);
    const running = [...minority, ...this.#others].filter((name) => name !== lost);
    const readable = this.#keysWithMajority(running);
    const untilMs = this.scheduler.nowMs + repairDelayMs + RECOVERY_MS;
    let notLocal: string[];
    do {
      notLocal = this.#readAll(running, readable);
      const ofMajority = notLocal.filter((read) => this.#others.some((name) => read.startsWith(name)));
      if (lost === undefined && writable.length === KEYS.length)
        assert.deepEqual(ofMajority, [], 'the majority reads locally after the outage');
      this.#pass(READ_PERIOD_MS);
    } while (notLocal.length > 0 && this.scheduler.nowMs < untilMs);
    assert.deepEqual(notLocal, [], 'every node returns to local reads');
  }

  #beginFault(): void {
    const { fault, minority } = this.outage;
    for (const name of minority) {
      if (fault === 'paused') this.node(name).setStopped(true);
      for (const other of fault === 'paused' ? [] : this.#others) {
        if (fault === 'uncalled') this.network.refuseCalls(other, name);
        else if (fault !== 'mute') this.network.cut(`${other}>${name}`, fault === 'stalled');
        if (fault !== 'uncalled' && fault !== 'deaf') this.network.cut(`${name}>${other}`, fault === 'stalled');
      }
    }
  }

  #keysWithMajority(nodes: readonly string[]): string[] {
    const count = (key: string): number => this.#ring.replicasOf(key).filter((id) => nodes.includes(id)).length;
    return KEYS.filter((key) => count(key) >= majority(this.outage.replicas));
  }

  #pass(ms: number): void {
    let isOver = false;
    this.scheduler.atTime(ms, undefined, () => (isOver = true));
    this.run(Infinity, () => isOver);
  }

  /** Sends the requests at once, and returns their replies. */
  #ask(requests: readonly (readonly [node: string, request: Request])[]): Reply[] {
    const replies = new Map<number, Reply>();
    requests.forEach(([node, request], at) => this.node(node).execute(request, (reply) => replies.set(at, reply)));
    this.run(Infinity, () => replies.size === requests.length);
    return requests.map((_, at) => replies.get(at)!);
  }

  /** Writes a value, or deletes the key. */
  #write(key: string, value: number | undefined, level: 'QUORUM' | 'ALL'): void {
    const via = this.#ring.replicasOf(key).find((id) => level === 'ALL' || this.#others.includes(id))!;
    const mutation =
      value === undefined
        ? ({ kind: 'delete', expect: null } as const)
        : ({ kind: 'put', value: Uint8Array.of(value), encoding: 'bytes', ttlMs: 0, expect: null } as const);
    const operation = makeOperation(this.node(via).mint(key)!, replicationFormOf(this.outage.policy, level), mutation);
    const [reply] = this.#ask([
      [via, { kind: 'mutate', key, level, operation, idempotencyKey: null, timeoutMs: 5_000 }],
    ]);
    assert.equal(reply!.kind, 'mutated', JSON.stringify(reply));
    if (value === undefined) this.#values.delete(key);
    else this.#values.set(key, value);
  }

  /**
   * Reads the keys at their replicas among `nodes`, and scans through each of those nodes. A read may fail, but must
   * not be stale. Returns the reads that their node did not answer alone.
   */
  #readAll(nodes: readonly string[], keys: readonly string[]): string[] {
    const gets = nodes.flatMap((node) =>
      keys.filter((key) => this.#ring.replicasOf(key).includes(node)).map((key) => [node, { ...GET, key }] as const),
    );
    const scans = nodes.flatMap((node) =>
      (['values', 'keys'] as const).map((returns) => [node, { ...SCAN, returns }] as const),
    );
    const requests = [...gets, ...scans];
    return this.#ask(requests).flatMap((reply, at) => {
      const [node, request] = requests[at]!;
      if (request.kind === 'get') {
        const isLocal = reply.kind === 'value' && this.#checkValue(node, request.key, reply);
        return isLocal ? [] : `${node} ${request.key}`;
      }
      if (reply.kind === 'page' && reply.through === null)
        assert.deepEqual(reply.keys, [...this.#values.keys()].sort(), `a scan through ${node} is stale`);
      const areLocal =
        reply.kind === 'page' && reply.items.map((item, n) => this.#checkValue(node, reply.keys[n]!, item));
      const mustBeLocal = this.outage.nodes === this.outage.replicas;
      return mustBeLocal && (areLocal === false || areLocal.includes(false)) ? `${node} scan` : [];
    });
  }

  /** Returns whether one replica answered the read. */
  #checkValue(node: string, key: string, { value, receipt }: ValueReply): boolean {
    assert.equal(value?.[0], this.#values.get(key), `${node} returns a stale value of ${key}`);
    const { level, guarantee, degraded, required, acks, rounds } = receipt;
    assert.deepEqual([level, guarantee, degraded, required], ['ONE', 'eventual', false, 1]);
    assert.equal(rounds > 0, acks > 1 || receipt.replicas[0] !== receipt.coordinator);
    return rounds === 0;
  }
}

export function checkOutage(outage: Outage): void {
  new OutageRun(outage).check();
}

export function drawOutage(seed: number): Outage {
  const random = new Prng(seed, 'outage');
  const [nodes, replicas] = random.pick([
    [3, 3],
    [5, 3],
    [5, 5],
  ] as const);
  const names = random.shuffle(Array.from({ length: nodes }, (_, at) => `n${at + 1}`));
  return {
    seed,
    policy: random.pick(['PC/EC', 'PC/EL'] as const),
    nodes,
    replicas,
    fault: random.pick(FAULTS),
    minority: names.slice(0, nodes === 3 ? 1 : 1 + random.below(2)),
    lastsMs: random.between(DETECTION_MS, 8_000),
    lost: random.chance(0.3) ? names.at(-1) : undefined,
    repairDelayMs: random.pick([0, 500, 2_000]),
  };
}

const PARTITION: Outage = {
  seed: 1,
  policy: 'PC/EC',
  nodes: 3,
  replicas: 3,
  fault: 'cut',
  minority: ['n1'],
  lastsMs: 2_000,
  repairDelayMs: 0,
};

export const MISSED_WRITE_CHECKS: Readonly<Record<string, () => void>> = {
  'reads at ONE miss no write after a partition': () => checkOutage(PARTITION),
  'reads at ONE miss no write after a pause': () => checkOutage({ ...PARTITION, fault: 'paused' }),
  'reads at ONE miss no write of peers that could not call the node': () =>
    checkOutage({ ...PARTITION, fault: 'uncalled' }),
  'reads at ONE become local again although a peer stays down': () => checkOutage({ ...PARTITION, lost: 'n3' }),
  'a scan at ONE does not rely on another node that missed writes': () =>
    checkOutage({ ...PARTITION, nodes: 5, repairDelayMs: 2_000 }),
};
