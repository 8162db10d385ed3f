/** The console's calls to the Admin service: the consistency policy, resource use and write conflicts. */
import { AdminClient } from '../../adapters/grpc/admin/admin-client.js';
import { systemClock } from '../../adapters/system/system-clock.js';
import { ServerValueCodec } from '../../adapters/wire/server-value-codec.js';
import { Admin } from '../../client/admin/admin.js';
import type { ConflictView } from '../../console/api.js';
import type { ConsoleNode, Operator, PolicyStatus } from '../../console/ports.js';
import { retryableRefusal } from '../../core/errors.js';
import { toJson } from '../../core/values/json-value.js';
import { policyAgreement } from '../../core/live/policy-agreement.js';
import type { Credentials } from '../../ports/tls.js';
import type { NodeReport, ReportedConflict, ReportedSide } from '../../ports/admin.js';
import { policyStatusFromReport, latestPolicyStatus } from '../cluster/cluster-report.js';

const POLL_TIMEOUT_MS = 1_000;
/**
 * Timeout of a policy change. It is long because a stronger policy must first reconcile every key whose replicas
 * differ.
 */
const CHANGE_TIMEOUT_MS = 60_000;
/** Bounds the part of the ledger, in key order, that each poll reads. */
const CONFLICTS_PER_NODE_MAX = 1_000;
const VALUE_SHOWN_MAX = 60;

export function createAdminOperations(
  nodes: readonly ConsoleNode[],
  credentials?: Credentials,
): Operator & { close(): Promise<void> } {
  const codec = new ServerValueCodec();
  const open = (address: string): AdminClient => new AdminClient(address, codec, credentials);
  const clients = nodes.map(({ address }) => open(address));
  const admin = new Admin(nodes, open, systemClock);
  const poll = (): Promise<NodeReport[]> => collectSuccesses(clients.map((client) => client.status(POLL_TIMEOUT_MS)));
  return {
    policy: async () => policyStatusOf((await admin.status()).flatMap(({ report }) => report ?? [])),
    pollPolicy: async () => policyStatusOf(await poll()),
    usage: async () => {
      const reports = await poll();
      return new Map(
        reports.map(({ node, release, keys, diskBytes, memoryBytes }) => [
          node,
          { version: release || undefined, keys, diskBytes, memoryBytes },
        ]),
      );
    },
    changePolicy: async (policy) => (await admin.changePolicy(policy, { timeoutMs: CHANGE_TIMEOUT_MS })).waitingFor,
    conflicts: async (limit) => {
      const { conflicts } = await admin.conflicts({ limit: CONFLICTS_PER_NODE_MAX * nodes.length });
      const newest = conflicts.toSorted((a, b) => b.seenAtMs - a.seenAtMs).slice(0, limit);
      return { conflicts: newest.map(toConflictView), count: conflicts.length };
    },
    close: async () => [admin, ...clients].forEach((client) => client.close()),
  };
}

/** Requires at least one report. */
function policyStatusOf(reports: readonly NodeReport[]): PolicyStatus {
  const { policy, settled: isSettled } = latestPolicyStatus(reports.map(policyStatusFromReport))!;
  return { policy, isSettled, ...policyAgreement(reports.map((report) => [report.node, report.policy])) };
}

/** Returns the successful responses. Rejects with the first error if every request failed. */
async function collectSuccesses<T>(asked: readonly Promise<T>[]): Promise<[T, ...T[]]> {
  const ended = await Promise.allSettled(asked);
  const [first, ...rest] = ended.flatMap((one) => (one.status === 'fulfilled' ? [one.value] : []));
  if (first !== undefined) return [first, ...rest];
  throw (ended[0] as PromiseRejectedResult | undefined)?.reason ?? retryableRefusal('UNAVAILABLE', 'No node is known.');
}

function toConflictView({ key, discarded, winner, certain, heldBy, seenAtMs }: ReportedConflict): ConflictView {
  const certainty = certain ? 'certain' : 'possible';
  return {
    key,
    atMs: seenAtMs,
    certainty,
    lost: `${formatWrittenValue(discarded)} at ${heldBy.join(', ')}`,
    kept: formatWrittenValue(winner),
  };
}

function formatWrittenValue({ value, deleted, valueBytes }: ReportedSide): string {
  const text = deleted ? 'a deletion' : value === undefined ? `${valueBytes} bytes` : JSON.stringify(toJson(value));
  return text.length > VALUE_SHOWN_MAX ? `${text.slice(0, VALUE_SHOWN_MAX)}…` : text;
}
