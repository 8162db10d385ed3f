/** Writes the keys that every scan must return and the tombstones between them, then starts the scanning clients. */
import { replicationFormOf } from '../../../src/core/policy.js';
import { makeOperation, type Mutation } from '../../../src/core/register/operation.js';
import type { MutateRequest, Reply, Request } from '../../../src/core/requests/request.js';
import type { Ring } from '../../../src/core/placement/ring.js';
import type { Plan } from './plan.js';
import { Prng } from './prng.js';
import type { Recorder } from '../checkers/recorder.js';
import { opName } from '../cluster/sim-client.js';
import type { SimCluster } from '../cluster/sim-cluster.js';
import type { SimNode } from '../cluster/sim-node.js';
import { SimScan } from '../cluster/sim-scan.js';

export interface ScanDeps {
  readonly plan: Plan;
  readonly cluster: SimCluster;
  readonly ring: Ring;
  readonly recorder: Recorder;
  readonly ask: (node: SimNode, request: Request) => Reply | undefined;
  readonly trace: (line: string) => void;
}

const WRITE_MS = 1_000;
/** The delay before retrying a write on a node that is not ready. */
const PAUSE_MS = 50;
/** Clock skew can block a write for the whole run, so the attempts are limited. */
const ATTEMPTS_MAX = 4;

/** Starts and returns the scanning clients, if the simulation plan has any. */
export function beginScans(deps: ScanDeps): readonly SimScan[] {
  const { plan } = deps;
  const { scan } = plan;
  if (scan === undefined) return [];
  const lasting = scan.lasting.filter((key) => writeLasting(key, deps));
  writeTombstones(scan.deleted, deps);
  return Array.from({ length: scan.clients }, (_, index) => {
    const name = `scan${index + 1}`;
    const options = { ...deps, scan, lasting, name, random: new Prng(plan.seed, name) };
    const client = new SimScan(options);
    client.start();
    return client;
  });
}

/** Returns true once every replica holds the key. */
function writeLasting(key: string, deps: ScanDeps): boolean {
  const { plan, cluster, ring, recorder, ask } = deps;
  const node = cluster.node(ring.primary(key));
  const label = `lasting ${key}`;
  const value = new TextEncoder().encode(label);
  const request = writeOf(key, { kind: 'put', value, encoding: 'bytes', ttlMs: 0, expect: null }, deps);
  if (request === undefined) return false;
  const { id } = request.operation;
  const call = { process: `first ${key}`, key, kind: 'put' } as const;
  const history = plan.keys.includes(key) ? recorder : undefined;
  history?.invoke({ ...call, value: label, op: opName(id) });
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt += 1) {
    const reply = ask(node, request);
    if (reply?.kind === 'mutated') {
      history?.ok(call, reply);
      return reply.receipt.durableCopies === plan.replicas;
    }
    cluster.run(cluster.scheduler.nowMs + PAUSE_MS);
  }
  history?.ended('unknown', call, 'TIMEOUT');
  return false;
}

/** Deletes the keys concurrently. A delete that fails may leave a tombstone on only some replicas. */
function writeTombstones(keys: readonly string[], deps: ScanDeps): void {
  const { cluster, ring } = deps;
  let open = 0;
  for (const key of keys) {
    const node = cluster.node(ring.primary(key));
    const request = writeOf(key, { kind: 'delete', expect: null }, deps);
    if (request === undefined) continue;
    open += 1;
    cluster.scheduler.after(0, node.host, () => node.execute(request, () => (open -= 1)));
  }
  cluster.run(cluster.scheduler.nowMs + 2 * WRITE_MS, () => open === 0);
}

function writeOf(key: string, mutation: Mutation, { plan, cluster, ring }: ScanDeps): MutateRequest | undefined {
  const id = cluster.node(ring.primary(key)).mint(key);
  if (id === undefined) return undefined;
  const operation = makeOperation(id, replicationFormOf(plan.policy, 'ALL'), mutation);
  return { kind: 'mutate', key, level: 'ALL', timeoutMs: WRITE_MS, operation, idempotencyKey: null };
}
