import type { DiskLevel } from '../../src/core/storage/disk-space.js';
import { UNLIMITED_SPACE } from '../../src/ports/disk-space.js';
import { HEARTBEAT_QUIET_MS } from '../../src/core/defaults.js';
import type { ErrorDetails } from '../../src/core/errors.js';
import type { Level } from '../../src/core/level.js';
import type { Ballot } from '../../src/core/register/ballot.js';
import type { ReplicationForm, Operation } from '../../src/core/register/operation.js';
import { defaultLevel, replicationFormOf, type Policy } from '../../src/core/policy.js';
import type {
  GetRequest,
  MutateReply,
  MutateRequest,
  Reply,
  Request,
  ValueReply,
} from '../../src/core/requests/request.js';
import { Ring } from '../../src/core/placement/ring.js';
import { metadataCodec } from '../../src/adapters/disk/metadata-codec.js';
import { recordCodec } from '../../src/adapters/disk/record-codec.js';
import { replicationCodec } from '../../src/adapters/wire/replication-codec.js';
import { decodeMetadata } from '../../src/node/replica/persistent-metadata.js';
import { Node } from '../../src/node/node.js';
import type { NodeOptions } from '../../src/node/node-options.js';
import { FakeNetwork, type FakeTransport } from './fake-network.js';
import { FakeStore } from './fake-store.js';
import { deleteOperation, putOperation, type PutOptions } from '../core/register/operations.js';
import { Timeline, type VirtualClock } from './timeline.js';
import { initialConfigOf } from '../../src/core/members/membership-config.js';
import { withInitialPlacement } from '../../src/core/members/placement-steps.js';
import type { Zones } from '../../src/core/placement/zones.js';

export interface Member {
  readonly node: Node;
  readonly store: FakeStore;
  readonly clock: VirtualClock;
  readonly transport: FakeTransport;
  readonly fatal: Error[];
  readonly disk: { level: DiskLevel };
}

export interface ClusterOptions {
  readonly nodes?: readonly string[];
  readonly zones?: Zones;
  readonly replicas?: number;
  readonly policy?: Policy;
  readonly cacheBytesMax?: number;
  readonly memoryScale?: number;
  readonly transferLimits?: NodeOptions['transferLimits'];
  /** False makes each replica coordinate the writes that it receives. */
  readonly forwardsWrites?: boolean;
  /** False makes the nodes prepare every key that they do not own. */
  readonly makesClaims?: boolean;
  /** True makes the nodes ignore each other's clocks for ballots. */
  readonly trustsOwnClock?: boolean;
  /** False leaves it to the test to start the nodes. */
  readonly startsNodes?: boolean;
  readonly tombstoneGraceMs?: number;
  /** The ballot floor that the nodes start with, as after a restore. */
  readonly floor?: Ballot;
  /** Fraction of requests to sample. Default: 0. */
  readonly counterfactualShare?: number;
  /** The nodes' source of random numbers. Default: always 0.5. */
  readonly unit?: () => number;
}

/** The result of one request. */
export interface Answer {
  readonly replies: Reply[];
}

/** A cache size that holds every key of a test but is quick to allocate. */
const CACHE_BYTES = 2 ** 22;

const silentLog = { debug: ignore, info: ignore, warn: ignore, error: ignore };

type PutRequest = Partial<MutateRequest> & PutOptions;

/** Refuses unknown fields in a variable too. TypeScript alone refuses them only in an object literal. */
type Exact<Given, Known> = Partial<Known> & Record<Exclude<keyof Given, keyof Known>, never>;

/** Placeholder addresses, because the fake network routes by node ID. */
export function addressesOf(nodes: readonly string[]): NodeOptions['cluster']['addresses'] {
  return Object.fromEntries(nodes.map((node) => [node, { address: node, clients: node, http: node }]));
}

function ignore(): void {
  // These tests discard log output.
}

/** Real nodes on virtual time, a fake network and fake disks. */
export class TestCluster {
  readonly timeline = new Timeline();
  readonly network = new FakeNetwork(this.timeline);
  readonly members = new Map<string, Member>();
  readonly #ring: Ring;
  #keys = 0;
  #operations = 0;

  constructor(options: ClusterOptions = {}) {
    const { nodes = ['n1', 'n2', 'n3'], replicas = 3, policy = 'PC/EC' } = options;
    this.#ring = new Ring(withInitialPlacement({ nodes, replicas, zones: options.zones }));
    for (const id of nodes) this.members.set(id, this.#member(id, { nodes, replicas, policy }, options));
    if (options.startsNodes === false) return;
    for (const { node } of this.members.values()) node.start();
    this.timeline.settle();
    while (![...this.members.values()].every(({ node }) => node.canServe())) this.timeline.advance(5);
    // The next heartbeats make the nodes catch up with each other.
    this.timeline.advance(HEARTBEAT_QUIET_MS);
  }

  of(id: string): Member {
    return this.members.get(id)!;
  }

  replicasOf(key: string): readonly string[] {
    return this.#ring.replicasOf(key);
  }

  /** Returns an unused key whose replica list starts with these nodes. */
  key(...replicas: string[]): string {
    for (;;) {
      this.#keys += 1;
      const key = `key-${this.#keys}`;
      const own = this.replicasOf(key);
      if (replicas.every((replica, index) => own[index] === replica)) return key;
    }
  }

  /** Returns a timestamp for a new operation, from a clock without skew. */
  opTime(): number {
    this.#operations += 1;
    return this.timeline.clock().physicalMicros() + this.#operations;
  }

  ask(id: string, request: Request): Answer {
    const { node } = this.of(id);
    const seen = request.kind === 'get' ? node.tryLocalRead(request) : undefined;
    const answer: Answer = { replies: seen === undefined ? [] : [seen] };
    if (seen === undefined) node.execute(request, (reply) => answer.replies.push(reply));
    return answer;
  }

  mutate(id: string, key: string, operation: Operation, request: Partial<MutateRequest> = {}): Answer {
    return this.ask(id, {
      kind: 'mutate',
      key,
      operation,
      level: null,
      idempotencyKey: null,
      timeoutMs: 5_000,
      ...request,
    });
  }

  put<R extends Exact<R, PutRequest>>(id: string, key: string, value: string, given?: R): Answer {
    const request: PutRequest = given ?? {};
    const { form = this.#formOf(id, request), expect, ttlMs, ...rest } = request;
    const options = { form, ...(expect && { expect }), ...(ttlMs && { ttlMs }) };
    return this.mutate(id, key, putOperation(this.opTime(), value, options), rest);
  }

  delete<R extends Exact<R, MutateRequest>>(id: string, key: string, given?: R): Answer {
    const request: Partial<MutateRequest> = given ?? {};
    return this.mutate(id, key, deleteOperation(this.opTime(), { form: this.#formOf(id, request) }), request);
  }

  /** Creates an operation as a client would for the node's policy. */
  #formOf(id: string, { level, expect }: PutRequest): ReplicationForm {
    const { policy } = this.of(id).node.policyState;
    return expect == null ? replicationFormOf(policy, level ?? defaultLevel(policy)) : 'consensus';
  }

  get<R extends Exact<R, GetRequest>>(id: string, key: string, request?: R): Answer {
    return this.ask(id, { kind: 'get', key, level: null, allowStale: false, timeoutMs: 5_000, ...request });
  }

  /** Advances time until the request is answered. Throws unless there is exactly one reply. */
  reply(answer: Answer, withinMs = 10_000): Reply {
    this.timeline.settle();
    for (let ms = 0; ms < withinMs && answer.replies.length === 0; ms += 5) this.timeline.advance(5);
    if (answer.replies.length !== 1) throw new Error(`answered ${answer.replies.length} times within ${withinMs} ms`);
    return answer.replies[0]!;
  }

  mutated(answer: Answer): MutateReply {
    const reply = this.reply(answer);
    if (reply.kind !== 'mutated') throw new Error(`expected a success, not ${JSON.stringify(reply)}`);
    return reply;
  }

  value(answer: Answer): ValueReply {
    const reply = this.reply(answer);
    if (reply.kind !== 'value') throw new Error(`expected a value, not ${JSON.stringify(reply)}`);
    return reply;
  }

  error(answer: Answer): ErrorDetails {
    const reply = this.reply(answer);
    if (reply.kind !== 'error') throw new Error(`expected an error, not ${JSON.stringify(reply)}`);
    return reply.error;
  }

  /** Puts a value and waits for the answer. */
  written(id: string, key: string, value: string, level: Level = 'QUORUM'): MutateReply {
    return this.mutated(this.put(id, key, value, { level }));
  }

  /** The kinds of request frames that were sent since the log was last emptied. */
  requestKinds(): string[] {
    const kinds = new Set(['prepare', 'accept', 'claim', 'ownerWrite', 'write', 'read', 'compare', 'forward']);
    const frames = this.network.traffic.map(({ frame }) => frame).filter(({ kind }) => kinds.has(kind));
    return [...new Set(frames)].map(({ kind }) => kind);
  }

  #member(
    id: string,
    cluster: { nodes: readonly string[]; replicas: number; policy: Policy },
    {
      cacheBytesMax = CACHE_BYTES,
      memoryScale,
      tombstoneGraceMs,
      floor,
      counterfactualShare,
      transferLimits,
      zones,
      forwardsWrites,
      makesClaims,
      trustsOwnClock,
      unit = () => 0.5,
    }: ClusterOptions,
  ): Member {
    const self = { node: id, incarnation: (this.members.size + 1).toString(16).repeat(16) };
    const store = new FakeStore(this.timeline);
    const clock = this.timeline.clock();
    const transport = this.network.transport(self);
    const fatal: Error[] = [];
    const disk = { ...UNLIMITED_SPACE };
    let drawn = 0;
    const node = new Node({
      self,
      cluster: { ...cluster, addresses: addressesOf(cluster.nodes) },
      clock,
      store,
      diskSpace: disk,
      transport,
      log: silentLog,
      random: { unit, hex64: () => `${id}${(drawn += 1)}`.replace('n', '').padStart(16, '0') },
      metadataCodec,
      ownerWriteCodec: replicationCodec,
      recordCodec,
      memory: {
        ...decodeMetadata([], cluster.policy),
        ...(floor && { floor }),
        membershipConfig: initialConfigOf({ ...cluster, zones, addresses: addressesOf(cluster.nodes) }),
      },
      isWalIntact: true,
      forwardsWrites,
      makesClaims,
      trustsOwnClock,
      onRemoved: () => undefined,
      onFatal: (error) => fatal.push(error),
      onDataLoss: (lossEvidence) => fatal.push(new Error(lossEvidence)),
      counterfactualShare,
      transferLimits,
      cacheBytesMax,
      memoryScale,
      ...(tombstoneGraceMs !== undefined && { tombstoneGraceMs }),
    });
    return { node, store, clock, transport, fatal, disk };
  }
}
