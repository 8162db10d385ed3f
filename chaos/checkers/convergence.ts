/** Checks that all replicas of a key are identical after healing and repair (docs/protocol.md invariant 8). */
import { verdictOf, type Verdict, type Violation } from './verdict.js';

/** One node's record for one key. */
export interface ReplicaRecord {
  /** The ballot (Paxos proposal number) under which the node accepted the record. It is only compared for equality. */
  readonly ballot: string;
  readonly version: string;
  /** Digest of the value; null for a tombstone. */
  readonly digest: string | null;
}

export interface ReplicaDump {
  readonly node: string;
  readonly records: ReadonlyMap<string, ReplicaRecord>;
}

/**
 * Checks that all replicas of each key hold the same record. `replicasOf` returns a key's replicas (default: all
 * nodes).
 */
export function checkConvergence(
  dumps: readonly ReplicaDump[],
  replicasOf?: (key: string) => readonly string[],
): Verdict {
  const keys = new Set(dumps.flatMap(({ records }) => [...records.keys()]));
  const violations: Violation[] = [];
  for (const key of keys) {
    const replicas = replicasOf?.(key) ?? dumps.map(({ node }) => node);
    const held = replicas.map((node) => {
      const dump = dumps.find((one) => one.node === node);
      const record = dump?.records.get(key);
      return {
        node,
        shown: dump === undefined ? 'not dumped' : record === undefined ? 'nothing' : describeRecord(record),
      };
    });
    if (held.every(({ shown }) => shown === held[0]!.shown) && held[0]?.shown !== 'not dumped') continue;
    const explanation = `the key's replicas differ: ${held.map(({ node, shown }) => `${node} holds ${shown}`).join('; ')}`;
    violations.push({ key, explanation, operations: [] });
  }
  return verdictOf('convergence', keys.size, violations);
}

function describeRecord({ ballot, version, digest }: ReplicaRecord): string {
  return `${digest === null ? 'a tombstone' : digest} (${version}) with ballot ${ballot}`;
}
