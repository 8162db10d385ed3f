/**
 * Checks that after fast clocks are corrected, every key can be written and read with one node down (docs/protocol.md
 * invariant 12, scenario D26).
 */
import { CLOCK_BOUND_MS, SUSPECT_AFTER_MS } from '../../src/core/defaults.js';
import { makeOperation } from '../../src/core/register/operation.js';
import type { Reply, Request } from '../../src/core/requests/request.js';
import { parseVersion } from '../../src/core/register/version.js';
import { EPOCH } from './cluster/sim-clock.js';
import type { SimCluster } from './cluster/sim-cluster.js';
import type { SimNode } from './cluster/sim-node.js';
import { describeReply } from './checkers/transcript.js';
import { Violation } from './checkers/violation.js';

export interface RecoveryCheck {
  readonly keys: readonly string[];
  readonly replicasOf: (key: string) => readonly string[];
  /** The index of the node to crash, modulo the cluster size. */
  readonly victim: number;
  /** The highest ballot timestamp in this run. */
  readonly highestBallotTime: number;
  readonly ask: (node: SimNode, request: Request) => Reply | undefined;
}

const TIMEOUT_MS = 5_000;
const LINKS_UP_MS = 5_000;
/**
 * A write may fail with TOO_OLD here: an earlier write under a fast clock can leave a future timestamp on the key,
 * which makes new writes look outdated.
 */
const DECIDED = ['CONDITION_FAILED', 'TOO_OLD'];

export function checkFastClockRecovery(cluster: SimCluster, survival: RecoveryCheck): void {
  const { nodes, scheduler } = cluster;
  const now = EPOCH + scheduler.nowMs * 1_000;
  if (survival.highestBallotTime <= now + CLOCK_BOUND_MS * 1_000) return;
  for (const { clock } of nodes) clock.set(0);
  // Clock skew blocks membership changes, so a node that lost its disk may still need time to recover.
  cluster.run(scheduler.nowMs + LINKS_UP_MS, () => cluster.allReachEachOther());
  const victim = nodes[survival.victim % nodes.length]!;
  victim.crash();
  cluster.run(scheduler.nowMs + SUSPECT_AFTER_MS);
  for (const key of survival.keys) writeAndRead(cluster, survival, key);
  victim.start();
  cluster.run(scheduler.nowMs + LINKS_UP_MS, () => cluster.allReachEachOther());
}

function writeAndRead(cluster: SimCluster, { replicasOf, ask }: RecoveryCheck, key: string): void {
  const [writer, reader] = replicasOf(key)
    .map((name) => cluster.node(name))
    .filter(({ running }) => running);
  const id = writer!.mint(key)!;
  const operation = makeOperation(id, 'consensus', { kind: 'delete', expect: parseVersion('1.0.0.00000000000000ff')! });
  const common = { key, level: 'QUORUM', timeoutMs: TIMEOUT_MS } as const;
  const written = ask(writer!, { kind: 'mutate', ...common, operation, idempotencyKey: null });
  if (written?.kind !== 'error' || !DECIDED.includes(written.error.code)) throw stuck(writer!, key, written);
  const read = ask(reader!, { kind: 'get', ...common, allowStale: false });
  if (read?.kind !== 'value') throw stuck(reader!, key, read);
}

function stuck({ name }: SimNode, key: string, reply: Reply | undefined): Violation {
  const what = reply === undefined ? 'no answer' : describeReply(reply);
  return new Violation('a key written by a fast clock stays writable', `${key} via ${name}, one node dead: ${what}`);
}
