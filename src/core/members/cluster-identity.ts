/** Distinguishes clusters with the same name, so that one does not replace the backup of another. */
import { RESERVED_PREFIX } from '../idempotency/idempotency-record.js';

/** Written once, by a restore or by the cluster's first backup. */
export const IDENTITY_KEY = `${RESERVED_PREFIX}identity`;

/** Stored as JSON under {@link IDENTITY_KEY} and in backup manifests. */
export interface ClusterIdentity {
  readonly id: string;
  /** The hashes of the backups from which this cluster and its predecessors were restored. */
  readonly restoredFrom: readonly string[];
}

export function encodeIdentity(identity: ClusterIdentity): Uint8Array {
  return new TextEncoder().encode(JSON.stringify(identity));
}

export function decodeIdentity(bytes: Uint8Array): ClusterIdentity {
  return JSON.parse(new TextDecoder().decode(bytes)) as ClusterIdentity;
}
