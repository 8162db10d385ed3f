/** What really happened in a simulated cluster, recorded outside the nodes' own statistics. */
import type { ErrorCode } from '../../../src/core/errors.js';
import type { Level } from '../../../src/core/level.js';
import type { TransactionCall } from '../../../src/core/live/live-sample.js';
import type { ReceiptShape } from '../../../src/core/receipt.js';
import type { ReplicaRecord } from '../../../src/core/register/register.js';
import type { Version } from '../../../src/core/register/version.js';
import type { Reply, Request } from '../../../src/core/requests/request.js';
import { NULL_OBSERVER, type Observer } from '../checkers/observer.js';

/** A row of the console's table. */
export type Row = Level | TransactionCall;

/** A request and its outcome. */
export interface Exchange {
  readonly node: string;
  readonly row: Row;
  readonly kind: 'read' | 'write' | 'scan';
  readonly key: string;
  readonly startMs: number;
  readonly endMs: number;
  /** Undefined for a success. A failed condition is a success. */
  readonly error?: ErrorCode | undefined;
  readonly receipt?: ReceiptShape | undefined;
  /** Identifies the write that was made or read. */
  readonly version?: string | undefined;
}

/** An exchange as the application saw it, including all of its retries. */
export interface Call extends Exchange {
  /** The node that failed before `node` answered. */
  readonly failedOverFrom?: string | undefined;
}

/** An exchange between a client and the node that received it. */
export interface Attempt extends Exchange {
  /** Whether this is an unconditional put or delete, which could use any level. */
  readonly isPlainWrite: boolean;
  readonly network: Network;
}

/** The state of the network, which changes only between seconds. */
export interface Network {
  /** The one-way delay, which is the same in both directions. Infinity across a partition. */
  delayMs(from: string, to: string): number;
}

/** A record that became durable on a replica. */
interface Copy {
  readonly atMs: number;
  readonly record: ReplicaRecord | null;
}

export class Ledger {
  readonly calls: Call[] = [];
  readonly attempts: Attempt[] = [];
  readonly #arrivals = new WeakMap<Request, number>();
  readonly #copies = new Map<string, Copy[]>();
  readonly #samplingQueries = new Set<string>();

  constructor(private readonly world: { nowMs(): number; network(): Network }) {}

  readonly observer: Observer = {
    ...NULL_OBSERVER,
    answered: (node, request, reply) => this.#answered(node, request, reply),
    synced: (node, key, _, record) => {
      const name = `${node} ${key}`;
      this.#copies.set(name, [...this.copiesOf(node, key), { atMs: this.world.nowMs(), record }]);
    },
    requested: (from, _, frame) => {
      if (frame.kind !== 'repair') return;
      for (const message of frame.messages)
        if (message.kind === 'acknowledged')
          this.#samplingQueries.add(queryName(from, message.key, this.world.nowMs()));
    },
  };

  /** Records when a client's request will reach its node. */
  arrives(request: Request, atMs: number): void {
    this.#arrivals.set(request, atMs);
  }

  /** Returns the history of a key on one replica, oldest first. */
  copiesOf(node: string, key: string): readonly Copy[] {
    return this.#copies.get(`${node} ${key}`) ?? [];
  }

  /** Whether the node asked its peers for the key's acknowledged writes, which it does only to sample a read. */
  hasSampled(node: string, key: string, atMs: number): boolean {
    return this.#samplingQueries.has(queryName(node, key, atMs));
  }

  #answered(node: string, request: Request, reply: Reply): void {
    const subject = subjectOf(request);
    this.attempts.push({
      ...subject,
      node,
      startMs: this.#arrivals.get(request)!,
      endMs: this.world.nowMs(),
      error: reply.kind === 'error' ? failureOf(reply.error.code) : undefined,
      receipt: receiptIn(reply),
      version: reply.kind === 'value' || reply.kind === 'mutated' ? versionName(reply.version) : undefined,
      network: this.world.network(),
    });
  }
}

/** Every request of the workloads names its level. */
function subjectOf(request: Request): Pick<Attempt, 'row' | 'kind' | 'key' | 'isPlainWrite'> {
  if (request.kind === 'list') throw new Error('no workload lists keys');
  if (request.kind === 'scan') return { row: request.level!, kind: 'scan', key: '', isPlainWrite: false };
  const { key, level } = request;
  if (request.kind === 'get') return { row: level!, kind: 'read', key, isPlainWrite: false };
  const { mutation } = request.operation;
  if (mutation.kind === 'transaction')
    return mutation.action === 'snapshot'
      ? { row: 'snapshots', kind: 'read', key, isPlainWrite: false }
      : { row: 'commits', kind: 'write', key, isPlainWrite: false };
  const isPlainWrite = (mutation.kind === 'put' || mutation.kind === 'delete') && mutation.expect === null;
  return { row: level!, kind: 'write', key, isPlainWrite };
}

export function failureOf(code: ErrorCode): ErrorCode | undefined {
  return code === 'CONDITION_FAILED' ? undefined : code;
}

function receiptIn(reply: Reply): ReceiptShape | undefined {
  return reply.kind === 'page' || reply.kind === 'keys' ? undefined : reply.receipt;
}

export function versionName({ time, incarnation, sub, index }: Version): string {
  return `${time}/${incarnation}/${sub}/${index}`;
}

function queryName(node: string, key: string, atMs: number): string {
  return `${node} ${key} ${atMs.toFixed(3)}`;
}
