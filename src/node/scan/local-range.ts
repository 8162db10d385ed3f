/**
 * Reads a key range from this node's durable records, for a local or remote coordinator (docs/protocol.md rule 22a).
 */
import { LISTED_BYTES_MAX } from '../../core/defaults.js';
import { hasOnlyIdempotencyRecords, isInRange, listableRange } from '../../core/scan/key-range.js';
import { digestOf } from '../../core/scan/range-digest.js';
import type { CreationCheck, RangeMessage, RangeReply, RangeRow } from '../../core/scan/range-rows.js';
import { forEachLimited } from '../../core/util/for-each-limited.js';
import { NO_ROWS, type RowPage, type ValueKeyFilter } from '../replica/range-loader.js';
import type { ScanContext } from './context.js';

export interface LocalRangeDeps {
  readonly context: ScanContext;
}

const everyKey = (): boolean => true;
const noKey = (): boolean => false;

/** Bounds the delay that an asynchronous write which cannot finish adds to a page. */
const WRITE_WAIT_MS = 250;

type Done = (reply: RangeReply | Error) => void;

/** First waits for the range's asynchronous writes, which no record has yet (rule 33d). */
export function readLocalRange({ context }: LocalRangeDeps, message: RangeMessage, done: Done): void {
  const { backlog } = context;
  if (backlog.size === 0) return readRecords(context, message, done);
  const keys = backlog.keys().filter((key) => isInRange(key, message.range));
  const wait = (key: string, next: () => void): void => backlog.afterAttempt(key, WRITE_WAIT_MS, next);
  forEachLimited(keys, Infinity, wait, () => readRecords(context, message, done));
}

function readRecords(context: ScanContext, message: RangeMessage, done: Done): void {
  const mark = { incarnation: context.self.incarnation, position: context.replica.created.durable };
  const { isChecked, created } = checkCreations(context, message.check);
  const sends = valueChoiceOf(context, message);
  const answer = (error: Error | null, page: RowPage): void => {
    if (error !== null) return done(error);
    const { rows, through: last } = rowsOf(context, page, message, sends);
    // Rule 22f.
    const through = last ?? (hasOnlyIdempotencyRecords(message.range) ? message.range.to : null);
    const digest = message.digestOnly ? digestOf(rows) : null;
    done({ kind: 'rows', rows: digest === null ? rows : [], digest, through, mark, isChecked, created });
  };
  const range = listableRange(message.range);
  if (range === undefined) context.clock.defer(() => answer(null, NO_ROWS));
  else context.replica.ranges.read(range, message.limit, sends, answer);
}

function checkCreations(
  { self, replica }: ScanContext,
  check: CreationCheck | null,
): Pick<RangeReply, 'isChecked' | 'created'> {
  const isChecked = check?.since.incarnation === self.incarnation && replica.created.remembers(check.since.position);
  return { isChecked, created: isChecked ? replica.created.since(check.since.position, check) : null };
}

function valueChoiceOf({ self, ring }: ScanContext, { valuesFrom, digestOnly }: RangeMessage): ValueKeyFilter {
  if (valuesFrom.length === 0) return undefined;
  if (digestOnly || !valuesFrom.includes(self.node)) return noKey;
  const ahead = valuesFrom.slice(0, valuesFrom.indexOf(self.node));
  if (ahead.length === 0) return everyKey;
  return (key) => {
    const replicas = ring.replicasOf(key);
    return replicas.includes(self.node) && !ahead.some((node) => replicas.includes(node));
  };
}

/** Marks expired rows, drops the values that this node does not send, and ends the page at the size limit. */
function rowsOf(
  { links }: ScanContext,
  page: RowPage,
  { digestOnly }: RangeMessage,
  sends: ValueKeyFilter,
): Pick<RangeReply, 'rows' | 'through'> {
  const now = links.now();
  const rows: RangeRow[] = [];
  let bytes = 0;
  for (const row of page.rows) {
    const { key, accepted, status, expiresAt } = row;
    if (bytes > LISTED_BYTES_MAX) return { rows, through: rows.at(-1)!.key };
    // A scan of values counts them all, sent or not, so that the replicas end their pages at about the same key.
    // Keys alone cannot reach the limit.
    if (sends !== undefined) bytes += row.bytes;
    if (expiresAt > 0 && expiresAt <= now) rows.push({ key, accepted, status: 'expired', content: null });
    else if (digestOnly || row.content === null || sends?.(key) === true) rows.push(row);
    else rows.push({ key, accepted, status, content: null });
  }
  return { rows, through: page.through };
}
