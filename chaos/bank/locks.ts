/** Checks that the nodes release the locks of transactions by themselves once the faults have ended. */
import { setTimeout as sleep } from 'node:timers/promises';
import { AdminClient } from '../../src/adapters/grpc/admin/admin-client.js';
import { MsgpackValueCodec } from '../../src/adapters/wire/value-codec.js';
import { verdictOf, type Verdict, type Violation } from '../checkers/verdict.js';
import { credentialsOf, type ChaosTarget } from '../faults/fault.js';

const RELEASE_TIMEOUT_MS = 10_000;
const INSPECT_TIMEOUT_MS = 5_000;
const POLL_MS = 250;

export async function checkLocks(cluster: ChaosTarget, keys: readonly string[]): Promise<Verdict> {
  const codec = new MsgpackValueCodec();
  const nodes = cluster.targets.map(({ address }) => new AdminClient(address, codec, credentialsOf(cluster)));
  try {
    return await awaitRelease(nodes, keys, RELEASE_TIMEOUT_MS);
  } finally {
    for (const node of nodes) node.close();
  }
}

/**
 * Polls until no replica holds a lock on the keys. Uses `inspect`, because a normal read would itself trigger the
 * recovery of a leftover lock. The verdict is `undecided` if a node does not answer.
 */
export async function awaitRelease(
  nodes: readonly Pick<AdminClient, 'inspect'>[],
  keys: readonly string[],
  timeoutMs: number,
): Promise<Verdict> {
  const deadlineMs = performance.now() + timeoutMs;
  const inspect = async (asked: Pick<AdminClient, 'inspect'>, key: string): Promise<Violation[]> => {
    const { node, replicas, lock } = await asked.inspect(key, INSPECT_TIMEOUT_MS);
    if (lock === undefined || !replicas.some((replica) => replica.node === node)) return [];
    const explanation = `${node} still holds the lock of a ${lock} ${timeoutMs / 1_000} s after the faults ended`;
    return [{ key, explanation, operations: [] }];
  };
  for (;;) {
    const isLast = performance.now() >= deadlineMs;
    const replies = await Promise.allSettled(nodes.flatMap((node) => keys.map((key) => inspect(node, key))));
    const answers = replies.flatMap((reply) => (reply.status === 'fulfilled' ? [reply.value] : []));
    const verdict = verdictOf('locks', answers.length, answers.flat());
    if (verdict.verdict === 'valid' && answers.length === replies.length) return verdict;
    if (isLast) return verdict.verdict === 'valid' ? { ...verdict, verdict: 'undecided' } : verdict;
    await sleep(POLL_MS);
  }
}
