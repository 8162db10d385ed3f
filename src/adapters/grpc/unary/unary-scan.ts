/** Converts the messages of the unary Scan call. */
import { DecodeBudget } from '../../../core/values/decode-budget.js';
import { PAGE_ITEMS, PAGE_ITEMS_MAX } from '../../../core/defaults.js';
import { invalidArgument, messageOf, withoutFinalPeriod } from '../../../core/errors.js';
import { utf8Length } from '../../../core/limits/key-value-limits.js';
import { formatVersion } from '../../../core/register/version.js';
import type { PageReply, ScanRequest, ValueReply } from '../../../core/requests/request.js';
import { boundProblem, endOfPrefix, intersectRanges } from '../../../core/scan/key-range.js';
import { CodecError } from '../../wire/codec-error.js';
import { JSON_BYTES_MAX, jsonFromStored } from './unary-json.js';
import { getReplyMessage, levelOf, remainingRange, timeoutOf, type UnaryList } from './unary-messages.js';

export interface UnaryScan extends UnaryList {
  readonly prefix: string;
  readonly level: string | number;
  readonly keysOnly: boolean;
}

/** A message and an upper bound on its encoded size. */
interface SizedMessage {
  readonly message: object;
  readonly bytes: number;
}

/** An upper bound on the encoded size of an item without its key, value and node names. */
const ITEM_OVERHEAD_BYTES = 256;
/** An upper bound on the tag and length of a node name. */
const NODE_NAME_OVERHEAD_BYTES = 4;

export function toScanRequest(message: UnaryScan): ScanRequest {
  const { prefix, from, to, limit } = message;
  if (limit > PAGE_ITEMS_MAX) throw new CodecError(`limit is at most ${PAGE_ITEMS_MAX}`);
  const problem = boundProblem('prefix', prefix) ?? boundProblem('from', from) ?? boundProblem('to', to);
  if (problem !== undefined) throw new CodecError(problem);
  return {
    kind: 'scan',
    ...intersectRanges(remainingRange(message), { from: prefix, to: endOfPrefix(prefix) }),
    level: levelOf(message.level),
    limit: limit || PAGE_ITEMS,
    returns: message.keysOnly ? 'keys' : 'values',
    timeoutMs: timeoutOf(message),
  };
}

/**
 * Builds the reply. The page ends early before an item that would make it too large for a gRPC client, or that cannot
 * be converted to JSON within the page's budget. Throws INVALID_ARGUMENT if the first item cannot be converted.
 */
export function scanReplyMessage(page: PageReply, asJson: boolean): SizedMessage {
  const items: object[] = [];
  const budget = asJson ? new DecodeBudget(process) : undefined;
  let bytes = 0;
  for (const [index, key] of page.keys.entries()) {
    const item = itemOf(key, page.items[index], budget);
    if (item instanceof Error && index === 0) throw item;
    if (item instanceof Error || (index > 0 && bytes + item.bytes > JSON_BYTES_MAX)) break;
    items.push(item.message);
    bytes += item.bytes;
  }
  const through = items.length < page.keys.length ? page.keys[items.length - 1]! : page.through;
  return { message: { items, more: through !== null, through: through ?? '' }, bytes };
}

/** Converts the value to JSON if there is a budget for that. */
function itemOf(key: string, read: ValueReply | undefined, budget: DecodeBudget | undefined): SizedMessage | Error {
  const keyBytes = ITEM_OVERHEAD_BYTES + utf8Length(key);
  if (read === undefined) return { message: { key }, bytes: keyBytes };
  const converts = budget !== undefined && read.encoding === 'msgpack';
  const value = converts ? jsonOf(key, read.value!, budget) : read.value!;
  if (value instanceof Error) return value;
  const { replicas, missing, coordinator } = read.receipt;
  const nameBytes = [...replicas, ...missing, coordinator].reduce(
    (sum, id) => sum + NODE_NAME_OVERHEAD_BYTES + utf8Length(id),
    0,
  );
  const { encoding, expiresAtMs, receipt } = getReplyMessage(read);
  const version = formatVersion(read.version);
  return {
    message: { key, value, encoding: converts ? 'JSON' : encoding, version, expiresAtMs, receipt },
    bytes: keyBytes + value.length + nameBytes,
  };
}

function jsonOf(key: string, stored: Uint8Array, budget: DecodeBudget): Uint8Array | Error {
  try {
    return jsonFromStored(stored, budget);
  } catch (cause) {
    const problem = withoutFinalPeriod(messageOf(cause));
    return invalidArgument(
      `The scan stopped at ${JSON.stringify(key)}. ${problem}. To skip it, pass it as after.`,
      cause,
    );
  }
}
