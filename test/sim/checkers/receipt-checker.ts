/**
 * Checks each reply's receipt (its claimed consistency and number of copies) against what the disks hold at that time.
 */
import { metadataCodec } from '../../../src/adapters/disk/metadata-codec.js';
import type { Reply, Request } from '../../../src/core/requests/request.js';
import { formatVersion, type Version } from '../../../src/core/register/version.js';
import { decodeMetadata, METADATA_ENTRIES_MAX } from '../../../src/node/replica/persistent-metadata.js';
import type { MetadataEntry } from '../../../src/ports/store.js';
import type { Durable } from '../cluster/durable.js';
import type { ReplicaPlacement } from '../cluster/replica-placement.js';
import { Violation } from './violation.js';

export interface Disks {
  readonly nodes: readonly string[];
  readonly of: (node: string) => Durable;
  /**
   * Nodes that lost their disk and are still recovering. Their earlier acknowledgements cannot be verified and are
   * trusted.
   */
  readonly recovering: ReadonlySet<string>;
  /** Whether the node's disk holds this version or a later one. */
  holds(node: string, key: string, version: Version): boolean;
}

type Answer = Exclude<Reply, { kind: 'keys' | 'page' | 'snapshot' }>;

const HINTS_MAX = 10_000;

/**
 * Throws if a reply overstates its consistency guarantee, its durable copies or its copies stored for hinted handoff.
 */
export function checkReceipt(node: string, key: string, reply: Answer, disks: Disks, replicas: ReplicaPlacement): void {
  const { receipt, version } = reply;
  if (receipt === undefined || version === undefined) return;
  const violation = (what: string): Violation =>
    new Violation('receipts are accurate', `${node} answers ${reply.kind} ${key} ${formatVersion(version)}: ${what}`);
  // Skip this check for forwarded replies, because the consistency policy may have changed since the coordinator
  // replied.
  if (receipt.guarantee === 'linearizable' && receipt.coordinator === node && !mayClaim(disks.of(node)))
    throw violation('the receipt claims linearizability before the policy change has completed');
  if (version.time === 0) return;
  // The write that supersedes one at ONE has a later operation time, but may have an older ballot (rule 33).
  const hasLater = (replica: string): boolean =>
    receipt.superseded && (disks.of(replica).synced(key)?.maxOpTime ?? 0) > version.time;
  const holding = replicas.of(key).filter((replica) => disks.holds(replica, key, version) || hasLater(replica));
  if (receipt.durableCopies > holding.length)
    throw violation(
      `the receipt claims ${receipt.durableCopies} durable copies, but the version is on ${holding.join() || 'no disk'}`,
    );
  if (reply.kind === 'mutated' || receipt.guarantee === 'linearizable') {
    const without = receipt.replicas.find((replica) => !holding.includes(replica));
    if (without !== undefined)
      throw violation(`the receipt lists replica ${without}, whose disk does not hold the version`);
  }
  if (receipt.hinted > 0) {
    // During a policy change, nodes delete their hinted-handoff copies and synchronize all replicas instead
    // (docs/protocol.md rule 19). Deleted hints therefore still count as copies until the change completes.
    const isSettled = mayClaim(disks.of(receipt.coordinator));
    const hints = disks.nodes.flatMap((one) =>
      isSettled && !disks.recovering.has(one) ? disks.of(one).metadata('hint', HINTS_MAX) : disks.of(one).hintsSoFar,
    );
    const kept = replicas
      .of(key)
      .filter((replica) => holding.includes(replica) || isHinted(replica, key, version, hints));
    if (kept.length <= receipt.hinted)
      throw violation(
        `the receipt claims ${receipt.hinted} hinted copies, but a copy or hint exists only for ${kept.join()}`,
      );
  }
}

/** Throws if the guarantee of a plain write at ONE depends on how many replicas had it when it was answered. */
export function checkGuaranteeAtOne(node: string, request: Request, reply: Answer, replicas: ReplicaPlacement): void {
  if (request.kind !== 'mutate' || request.operation.form !== 'lww' || reply.receipt?.level !== 'ONE') return;
  const { guarantee } = reply.receipt;
  if (guarantee !== (replicas.of(request.key).length === 1 ? 'quorum' : 'eventual'))
    throw new Violation('receipts are accurate', `${node} answers a write of ${request.key} at ONE as ${guarantee}`);
}

/** Whether the disk records the latest policy change as complete. Until then, no reply may claim to be linearizable. */
function mayClaim(disk: Durable): boolean {
  return decodeMetadata(disk.metadata('meta', METADATA_ENTRIES_MAX), 'PC/EC').policyState.settled;
}

/** Whether the node has stored this asynchronous write, or a later one, in a hint to itself (rule 33). */
export function holdsOwnHint(disk: Durable, node: string, key: string, version: Version): boolean {
  return isHinted(node, key, version, disk.metadata('hint', HINTS_MAX));
}

function isHinted(target: string, key: string, version: Version, hints: readonly MetadataEntry[]): boolean {
  return hints.some(
    ({ name, bytes }) =>
      name === `${target}\n${key}` && metadataCodec.unpackHint(bytes).state.version.time >= version.time,
  );
}
