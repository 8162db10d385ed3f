/** Splits outgoing messages into batches that each fit in one frame. */
import { FRAME_BYTES_MAX, FRAME_OPERATIONS_MAX } from '../../core/defaults.js';
import type { PeerReply } from '../../core/register/peer-message.js';
import { transferBytes } from '../../core/register/replica-catch-up.js';
import type { RepairReply } from '../../core/repair/repair-message.js';
import {
  isRangeRequest,
  type ListReply,
  type PageReply,
  type SnapshotReply,
  type Reply,
  type Request,
} from '../../core/requests/request.js';
import { rowsBytes } from '../../core/scan/range-rows.js';
import { payloadBytes } from '../../core/register/operation.js';

/** Estimated overhead per item, excluding keys, values and strings. */
const ITEM_OVERHEAD_BYTES = 64;
/** Maximum UTF-8 bytes per UTF-16 code unit. */
const BYTES_PER_CODE_UNIT_MAX = 3;

/** Returns the end index of the largest batch that starts at `from` and fits a frame. A batch has at least one item. */
export function batchEndIndex<T>(items: readonly T[], from: number, bytesOf: (item: T) => number): number {
  const end = Math.min(items.length, from + FRAME_OPERATIONS_MAX);
  let bytes = bytesOf(items[from]!);
  let to = from + 1;
  for (; to < end; to += 1) {
    bytes += bytesOf(items[to]!);
    if (bytes > FRAME_BYTES_MAX) return to;
  }
  return to;
}

export function splitIntoFrameBatches<T>(items: readonly T[], bytesOf: (item: T) => number): (readonly T[])[] {
  const parts: (readonly T[])[] = [];
  for (let from = 0; from < items.length;) {
    const to = batchEndIndex(items, from, bytesOf);
    parts.push(from === 0 && to === items.length ? items : items.slice(from, to));
    from = to;
  }
  return parts;
}

export function requestBytes(request: Request): number {
  if (isRangeRequest(request))
    return ITEM_OVERHEAD_BYTES + (request.from.length + request.to.length) * BYTES_PER_CODE_UNIT_MAX;
  return ITEM_OVERHEAD_BYTES + request.key.length * BYTES_PER_CODE_UNIT_MAX + valueBytes(request);
}

/** Returns the size of a write's values, or 0 for other requests. */
function valueBytes(request: Request): number {
  return request.kind === 'mutate' ? payloadBytes(request.operation.mutation) : 0;
}

export function replyBytes(reply: Reply): number {
  switch (reply.kind) {
    case 'value':
      return ITEM_OVERHEAD_BYTES + (reply.value?.length ?? 0);
    case 'mutated':
      return ITEM_OVERHEAD_BYTES;
    case 'keys':
      return ITEM_OVERHEAD_BYTES + listBytes(reply);
    case 'page':
      return ITEM_OVERHEAD_BYTES + pageBytes(reply);
    case 'snapshot':
      return ITEM_OVERHEAD_BYTES + snapshotBytes(reply);
    case 'error':
      return (
        ITEM_OVERHEAD_BYTES +
        (reply.error.message.length + (reply.error.causeText?.length ?? 0)) * BYTES_PER_CODE_UNIT_MAX
      );
  }
}

function listBytes({ keys, deleted }: ListReply): number {
  const live = keys.reduce((sum, key) => sum + key.length * BYTES_PER_CODE_UNIT_MAX, 0);
  return deleted.reduce((sum, { key }) => sum + key.length * BYTES_PER_CODE_UNIT_MAX + ITEM_OVERHEAD_BYTES, live);
}

function pageBytes({ keys, items }: PageReply): number {
  const keyBytes = keys.reduce((sum, key) => sum + key.length * BYTES_PER_CODE_UNIT_MAX, 0);
  return items.reduce((sum, { value }) => sum + ITEM_OVERHEAD_BYTES + value!.length, keyBytes);
}

function snapshotBytes({ values }: SnapshotReply): number {
  let bytes = ITEM_OVERHEAD_BYTES;
  for (const [key, { value }] of values)
    bytes += key.length * BYTES_PER_CODE_UNIT_MAX + ITEM_OVERHEAD_BYTES + value!.length;
  return bytes;
}

export function peerReplyBytes(reply: PeerReply): number {
  if (reply.kind === 'alarm') return ITEM_OVERHEAD_BYTES + reply.reason.length * BYTES_PER_CODE_UNIT_MAX;
  if (reply.kind !== 'promised' && reply.kind !== 'found') return ITEM_OVERHEAD_BYTES;
  const history = reply.kind === 'promised' ? reply.history : undefined;
  return ITEM_OVERHEAD_BYTES * 2 + (reply.state?.size ?? 0) + (history?.bytes.length ?? 0);
}

export function repairReplyBytes(reply: RepairReply): number {
  if (reply.kind === 'record') return ITEM_OVERHEAD_BYTES * 2 + (reply.state?.size ?? 0);
  if (reply.kind === 'rows') return ITEM_OVERHEAD_BYTES + rowsBytes(reply.rows);
  if (reply.kind === 'digests') return ITEM_OVERHEAD_BYTES + reply.digests.byteLength;
  if (reply.kind === 'records')
    return reply.records.reduce((sum, record) => sum + transferBytes(record.key, record), ITEM_OVERHEAD_BYTES);
  if (reply.kind === 'keys' || reply.kind === 'recent')
    return reply.keys.reduce(
      (sum, { key }) => sum + key.length * BYTES_PER_CODE_UNIT_MAX + ITEM_OVERHEAD_BYTES,
      ITEM_OVERHEAD_BYTES,
    );
  if (reply.kind === 'ahead')
    return reply.keys.reduce((sum, key) => sum + key.length * BYTES_PER_CODE_UNIT_MAX, ITEM_OVERHEAD_BYTES);
  return ITEM_OVERHEAD_BYTES;
}
