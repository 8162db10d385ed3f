/** Fake replicas that use the real per-key state and replicate with a delay, for session tests. */
import { compareBallots, type Ballot } from '../../src/core/register/ballot.js';
import { applyOperations, lwwState } from '../../src/core/register/mutation.js';
import { makeOperation, type Operation } from '../../src/core/register/operation.js';
import { accept, emptyRecord, type ReplicaRecord } from '../../src/core/register/register.js';
import type { GetRequest, MutateRequest, Reply, Request } from '../../src/core/requests/request.js';
import { NO_BALLOT } from '../../src/core/register/ballot.js';
import { State } from '../../src/core/register/state.js';
import { valueReply } from '../../src/core/requests/value-reply.js';
import type { Seeded } from '../chaos/support/seeded.js';
import type { Connected } from './client-fixture.js';
import { RECEIPT } from '../core/receipts.js';

const NODE = { node: 'n1', incarnation: '00000000000000bb' };

export class LaggingReplicas {
  readonly #here: Connected;
  readonly #random: Seeded;
  readonly #records = new Map<string, Map<string, ReplicaRecord>>();
  /** The maximum replication delay. */
  lagMs = 200;
  /** Nodes whose clocks are so far ahead that every value with a TTL has expired on them. */
  readonly fast = new Set<string>();
  /** The probability that a replication message is dropped. */
  lossy = 0;

  constructor(here: Connected, random: Seeded) {
    this.#here = here;
    this.#random = random;
    for (const node of here.cluster.nodes) this.#records.set(node, new Map());
    here.cluster.script = (node, request) => this.#answer(node, request);
  }

  /**
   * Rewrites the majority's newest value under a new highest Paxos ballot. Repair may then copy that value to the other
   * replicas, overwriting any write that only they had.
   */
  settle(key: string): void {
    const majority = this.#shuffled().slice(0, 2);
    const newest = this.#newest(majority, key);
    if (newest.state === null) return;
    const ballot = this.#ballot();
    const everyone = this.#random.chance(0.5) ? this.#here.cluster.nodes : majority;
    for (const node of everyone) this.#accept(node, key, ballot, newest.state);
  }

  /** Stores this state on every replica under a new highest ballot. */
  agree(key: string, state: State): void {
    const ballot = this.#ballot();
    for (const node of this.#here.cluster.nodes) this.#accept(node, key, ballot, state);
  }

  /** Writes at ONE on a node whose clock is so far ahead that the other replicas refuse the copy. */
  writeAhead(node: string, key: string, value: Uint8Array, aheadMs: number): void {
    const now = this.#here.clock.physicalMicros() + aheadMs * 1_000;
    const id = { ...NODE, node, time: now, sub: 0 };
    const put = { kind: 'put', value, encoding: 'bytes', ttlMs: 0, expect: null } as const;
    this.#accept(node, key, id, lwwState(makeOperation(id, 'lww', put)), now);
  }

  /** Copies one replica's state to the replicas that lack it. */
  spread(key: string): void {
    const newest = this.#newest(this.#here.cluster.nodes, key);
    if (newest.state !== null)
      for (const node of this.#here.cluster.nodes) this.#accept(node, key, newest.accepted, newest.state);
  }

  /** Purges a tombstone from all replicas. */
  collect(key: string): void {
    for (const records of this.#records.values()) records.delete(key);
  }

  recordOf(node: string, key: string): ReplicaRecord {
    return this.#records.get(node)!.get(key) ?? emptyRecord(NO_BALLOT);
  }

  #answer(node: string, request: Request): Reply | undefined {
    if (request.kind === 'get') return this.#get(node, request);
    if (request.kind !== 'mutate') return undefined;
    return request.operation.form === 'lww' ? this.#writeHere(node, request) : this.#decide(request);
  }

  #get(node: string, request: GetRequest): Reply {
    const { accepted, state } = this.recordOf(node, request.key);
    const receipt = { ...RECEIPT, level: 'ONE', guarantee: 'eventual', coordinator: node } as const;
    const expired = this.fast.has(node) && state !== null && state.expiresAt > 0;
    return valueReply(request, { accepted, state, expired }, receipt, 1);
  }

  #writeHere(node: string, { key, operation }: MutateRequest): Reply {
    const state = lwwState(operation);
    const took = this.#accept(node, key, operation.id, state);
    for (const other of this.#here.cluster.nodes) if (other !== node) this.#later(other, key, operation.id, state);
    return this.#mutated(operation, operation.id, state, !took);
  }

  /** Simulates a consensus write: applies it to a majority's newest state and stores it on that majority. */
  #decide({ key, operation }: MutateRequest): Reply {
    const majority = this.#shuffled().slice(0, 2);
    const base = this.#newest(majority, key).state ?? State.absent(0);
    const ballot = this.#ballot();
    const context = { ballot, owner: null, now: ballot.time, windowSize: 16, lifetime: 30_000_000 };
    const { state } = applyOperations(base, [operation], context);
    for (const node of majority) this.#accept(node, key, ballot, state);
    for (const node of this.#here.cluster.nodes) if (!majority.includes(node)) this.#later(node, key, ballot, state);
    return this.#mutated(operation, ballot, state, false);
  }

  #mutated(operation: Operation, accepted: Ballot, { version }: State, superseded: boolean): Reply {
    const receipt = {
      ...RECEIPT,
      operation: operation.mutation.kind === 'delete' ? ('delete' as const) : ('put' as const),
      level: 'ONE',
      superseded,
    } as const;
    return { kind: 'mutated', version, accepted, existed: null, receipt, serverMicros: 1 };
  }

  #later(node: string, key: string, ballot: Ballot, state: State): void {
    if (this.#random.chance(this.lossy)) return;
    this.#here.clock.setTimer(this.#random.below(this.lagMs), () => void this.#accept(node, key, ballot, state));
  }

  #accept(node: string, key: string, ballot: Ballot, state: State, now = this.#here.clock.physicalMicros()): boolean {
    const result = accept(this.recordOf(node, key), ballot, state, { now, clockBound: 500_000, floor: NO_BALLOT });
    if (result.kind === 'changed') this.#records.get(node)!.set(key, result.record);
    return result.kind === 'changed' || result.kind === 'unchanged';
  }

  #newest(nodes: readonly string[], key: string): ReplicaRecord {
    return nodes
      .map((node) => this.recordOf(node, key))
      .reduce((a, b) => (compareBallots(a.accepted, b.accepted) >= 0 ? a : b));
  }

  #minted = 0;

  #ballot(): Ballot {
    this.#minted = Math.max(this.#minted + 1, this.#here.clock.physicalMicros());
    return { ...NODE, time: this.#minted, sub: 0 };
  }

  #shuffled(): string[] {
    return [...this.#here.cluster.nodes]
      .map((node) => ({ node, at: this.#random.unit() }))
      .sort((a, b) => a.at - b.at)
      .map(({ node }) => node);
  }
}
