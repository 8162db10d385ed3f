/** Asks each replica of a key for its own copy. The nodes do not contact each other, so nothing is repaired. */
import { FulcrumError, invalidArgument } from '../../../core/errors.js';
import { keyProblem } from '../../../core/limits/key-value-limits.js';
import { compareReplicas, type ReplicaAnswer, type ReplicaComparison } from '../../../core/live/replica-comparison.js';
import type { InspectReport } from '../../../ports/inspect.js';
import { firstReply, type AdminPool } from './admin-pool.js';

const TIMEOUT_MS = 5_000;

/** Asks the `seeds` for the key's replicas, and uses the first reply. Rejects only if no seed replies. */
export async function inspectKey(pool: AdminPool, seeds: readonly string[], key: string): Promise<ReplicaComparison> {
  const problem = keyProblem(key);
  if (problem !== undefined) throw invalidArgument(`The key is invalid: ${problem}. Nothing was read.`);
  const ask = (address: string): Promise<InspectReport> => pool.at(address).inspect(key, TIMEOUT_MS);
  const calls = new Map(seeds.map((address) => [address, ask(address)]));
  const { replicas } = await firstReply(calls.values());
  const answers = replicas.map(async ({ node, address, isLearner }): Promise<ReplicaAnswer> => {
    // A seed may reach the replica even if its advertised address does not, as through a tunnel.
    const routes = [calls.get(address) ?? ask(address), ...calls.values()];
    try {
      const { copy, lock } = await Promise.any(routes.map((call) => reportFrom(node, call)));
      return { node, isLearner, copy, ...(lock && { lock }) };
    } catch (error) {
      const cause: unknown = (error as AggregateError).errors[0];
      const isRefused = cause instanceof FulcrumError && !cause.retryable;
      return {
        node,
        isLearner,
        copy: undefined,
        problem: isRefused ? cause.message : `No reply from ${node} at ${address}.`,
      };
    }
  });
  const sorted = (await Promise.all(answers)).sort((a, b) => a.node.localeCompare(b.node, 'en', { numeric: true }));
  return compareReplicas(sorted);
}

async function reportFrom(node: string, call: Promise<InspectReport>): Promise<InspectReport> {
  const report = await call;
  if (report.node !== node) throw new Error(`${report.node} replied instead of ${node}`);
  return report;
}
