/** Checks each receipt against the contents of the disks at the time of the reply. */
import { noteCodec } from '../../../src/adapters/disk/metadata-codec.js';
import type { Reply } from '../../../src/core/request.js';
import { formatVersion, type Version } from '../../../src/core/register/version.js';
import { decodeMetadata, METADATA_ENTRIES_MAX } from '../../../src/node/replica/persistent-metadata.js';
import type { MetadataEntry } from '../../../src/ports/store.js';
import type { Durable } from '../cluster/durable.js';
import type { ReplicaPlacement } from '../cluster/replica-placement.js';
import { Violation } from './violation.js';

export interface Disks {
  readonly nodes: readonly string[];
  readonly of: (node: string) => Durable;
  /** Nodes that lost their disk and have not voted since. Their earlier acknowledgements are assumed to be true. */
  readonly forgetful: ReadonlySet<string>;
  /** Whether the node's disk holds this version or a later one. */
  holds(node: string, key: string, version: Version): boolean;
}

type Answer = Exclude<Reply, { kind: 'keys' }>;

const HINTS_MAX = 10_000;

/** Throws if the receipt overstates the guarantee, the durable copies or the hints. */
export function checkReceipt(node: string, key: string, reply: Answer, disks: Disks, homes: ReplicaPlacement): void {
  const { receipt, version } = reply;
  if (receipt === undefined || version === undefined) return;
  const lie = (what: string): Violation =>
    new Violation('receipts are accurate', `${node} answers ${reply.kind} ${key} ${formatVersion(version)}: ${what}`);
  // Forwarded replies are exempt, because the policy may have changed since the coordinator replied.
  if (receipt.guarantee === 'linearizable' && receipt.coordinator === node && !mayClaim(disks.of(node)))
    throw lie('linearizable, before the policy is settled');
  if (version.time === 0) return;
  const holding = homes.of(key).filter((home) => disks.holds(home, key, version));
  if (receipt.durableCopies > holding.length)
    throw lie(`claims ${receipt.durableCopies} durable copies, but the version is on ${holding.join() || 'no disk'}`);
  if (reply.kind === 'mutated' || receipt.guarantee === 'linearizable') {
    const without = receipt.replicas.find((replica) => !holding.includes(replica));
    if (without !== undefined) throw lie(`lists ${without}, whose disk does not hold the version`);
  }
  if (receipt.hinted > 0) {
    // A policy barrier drops hints and compares all replicas instead (rule 19), so deleted hints count during a
    // barrier.
    const isSettled = mayClaim(disks.of(receipt.coordinator));
    const hints = disks.nodes.flatMap((one) =>
      isSettled && !disks.forgetful.has(one) ? disks.of(one).notes('hint', HINTS_MAX) : disks.of(one).hintsSoFar,
    );
    const kept = homes.of(key).filter((home) => holding.includes(home) || isHinted(home, key, version, hints));
    if (kept.length <= receipt.hinted)
      throw lie(`claims ${receipt.hinted} hinted copies, but a copy or hint exists only for ${kept.join()}`);
  }
}

/** Whether the disk records the policy barrier as complete, which a linearizable receipt requires. */
function mayClaim(disk: Durable): boolean {
  return decodeMetadata(disk.notes('meta', METADATA_ENTRIES_MAX), 'PC/EC').stand.settled;
}

function isHinted(target: string, key: string, version: Version, hints: readonly MetadataEntry[]): boolean {
  return hints.some(
    ({ name, bytes }) => name === `${target}\n${key}` && noteCodec.unpackHint(bytes).state.version.time >= version.time,
  );
}
