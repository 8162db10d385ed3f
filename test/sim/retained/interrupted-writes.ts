/** Starts writes with idempotency keys one after another, so that a single fault interrupts one at every stage. */
import { replicationCodec } from '../../../src/adapters/wire/replication-codec.js';
import type { RequestFrame } from '../../../src/ports/peers.js';
import assert from 'node:assert/strict';
import type { Policy } from '../../../src/core/policy.js';
import { makeOperation, type ReplicationForm, type Mutation } from '../../../src/core/register/operation.js';
import { sameVersion, type Version } from '../../../src/core/register/version.js';
import type { Reply, Request } from '../../../src/core/requests/request.js';
import { Ring } from '../../../src/core/placement/ring.js';
import { NULL_OBSERVER } from '../checkers/observer.js';
import { SimCluster } from '../cluster/sim-cluster.js';
import { withPinnedSettings } from '../plan/node-settings.js';
import { planOfScenario } from '../scenarios/scenario-plan.js';

const NODES = ['n1', 'n2', 'n3'];
const RING = new Ring({ nodes: NODES, replicas: 3 });
const WRITES = 14;
/** The one-way delay between nodes, and the time between the starts of two writes. */
const STEP_MS = 1;
/** More than a window holds. */
const FLOOD = 36;
const TIMEOUT_MS = 20_000;

interface Options {
  readonly count?: number;
  readonly policy?: Policy;
  readonly graceMs?: number;
}

export interface Write {
  /** Each write has its own key, whose primary is n1. The key is also the idempotency key. */
  readonly key: string;
  readonly mutation: Mutation;
  readonly before: Version;
  /** The version that the interrupted attempt created, if any. */
  created?: Version | undefined;
}

export function put(text: string, expect: Mutation['expect'] = null): Mutation {
  return { kind: 'put', value: Buffer.from(text), encoding: 'bytes', ttlMs: 0, expect };
}

export class InterruptedWrites {
  readonly cluster: SimCluster;
  readonly writes: Write[] = [];

  /** Stores 5 in every key. `mutationOf` receives that value's version. */
  constructor(mutationOf: (version: Version) => Mutation, options: Options = {}) {
    const { count = WRITES, policy = 'PC/EC', graceMs = 3_600_000 } = options;
    const plan = withPinnedSettings(planOfScenario(policy, NODES, 3));
    const network = { ...plan.network, distanceMs: () => STEP_MS };
    const disk = { ...plan.disk, segmentBytes: 1 << 20 };
    this.cluster = new SimCluster({ ...plan, network, disk, codecs: true, graceMs }, NULL_OBSERVER);
    this.start(...NODES);
    for (let number = 0; this.writes.length < count; number += 1) {
      const key = `k${number}`;
      if (RING.replicasOf(key)[0] !== 'n1') continue;
      this.call('n1', this.request('n1', key, put('5')));
      const before = this.versionOf(key);
      this.writes.push({ key, before, mutation: mutationOf(before) });
    }
  }

  start(...nodes: string[]): void {
    for (const node of nodes) this.cluster.node(node).start();
    this.run(TIMEOUT_MS, () => this.cluster.allReachEachOther());
  }

  run(ms: number, until?: () => boolean): void {
    const { scheduler } = this.cluster;
    let isOver = false;
    scheduler.atTime(ms, undefined, () => (isOver = true));
    this.cluster.run(Infinity, () => isOver || until?.() === true);
  }

  /** Starts the writes. The returned map receives their replies. */
  begin(via: string): Map<Write, Reply> {
    const replies = new Map<Write, Reply>();
    for (const write of this.writes) {
      const request = this.request(via, write.key, write.mutation, write.key);
      this.cluster.node(via).execute(request, (reply) => replies.set(write, reply));
      this.run(STEP_MS);
    }
    return replies;
  }

  /** Starts the writes, crashes the nodes, restarts them, and notes which writes were applied. */
  interrupt(via = 'n1', crashed = [via]): void {
    this.begin(via);
    for (const node of crashed) this.cluster.node(node).crash();
    this.start(...crashed);
    for (const write of this.writes) {
      const version = this.versionOf(write.key);
      write.created = sameVersion(version, write.before) ? undefined : version;
    }
  }

  /** Stores 100 in every key, so often that all earlier writes leave the window. */
  flood(via: string, form: ReplicationForm = 'consensus'): void {
    let left = FLOOD * this.writes.length;
    for (const { key } of this.writes)
      for (let i = 0; i < FLOOD; i += 1)
        this.cluster.node(via).execute(this.request(via, key, put('100'), null, form), (reply) => {
          assert.equal(reply.kind, 'mutated');
          left -= 1;
        });
    this.run(TIMEOUT_MS, () => left === 0);
  }

  repeat({ key, mutation }: Write, via = 'n2'): Reply {
    return this.call(via, this.request(via, key, mutation, key));
  }

  versionOf(key: string): Version {
    const reply = this.call('n2', { kind: 'get', key, level: 'ALL', allowStale: false, timeoutMs: TIMEOUT_MS });
    assert(reply.kind === 'value');
    return reply.version;
  }

  request(
    via: string,
    key: string,
    mutation: Mutation,
    idempotencyKey: string | null = null,
    form: ReplicationForm = 'consensus',
  ): Request {
    const operation = makeOperation(this.cluster.node(via).mint(key)!, form, mutation);
    return { kind: 'mutate', key, level: 'QUORUM', operation, idempotencyKey, timeoutMs: TIMEOUT_MS };
  }

  call(via: string, request: Request, method: 'execute' | 'executeInternal' = 'execute'): Reply {
    const replies: Reply[] = [];
    this.cluster.node(via)[method](request, (reply) => replies.push(reply));
    this.run(2 * TIMEOUT_MS, () => replies.length > 0);
    return replies[0]!;
  }
}

/** Returns the frame as a node of release 0.6.0 sends it until every member has connected to it. */
export function withoutRetention(frame: RequestFrame): RequestFrame {
  if (frame.kind !== 'ownerWrite') return frame;
  const messages = frame.messages.map((message) => ({ ...message, dropped: undefined }));
  const packed = replicationCodec.pack({ context: frame.context, messages });
  return { ...frame, ...replicationCodec.unpack(packed), packed };
}
