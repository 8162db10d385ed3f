/** Reads a key range from this node's durable records, for a local or remote coordinator (docs/protocol.md rule 22a). */
import { LISTED_BYTES_MAX } from '../../core/defaults.js';
import { utf8Length } from '../../core/limits.js';
import { publicRange } from '../../core/scan/key-range.js';
import { digestOf } from '../../core/scan/range-digest.js';
import {
  statusOf,
  type CreationCheck,
  type RangeMessage,
  type RangeReply,
  type RangeRow,
} from '../../core/scan/range-rows.js';
import { NO_ENTRIES, type RangePage } from '../../ports/store.js';
import type { CoordinatorContext } from '../requests/coordinator-context.js';

export interface LocalRangeDeps {
  readonly context: CoordinatorContext;
}

export function readLocalRange(
  { context }: LocalRangeDeps,
  message: RangeMessage,
  done: (reply: RangeReply | Error) => void,
): void {
  const mark = { incarnation: context.self.incarnation, position: context.replica.created.durable };
  const { isChecked, created } = checkCreations(context, message.check);
  const answer = (error: Error | null, page: RangePage): void => {
    if (error !== null) return done(error);
    const { rows, through } = rowsOf(context, page, message.valuesFrom);
    const digest = message.digestOnly ? digestOf(rows) : null;
    done({ kind: 'rows', rows: digest === null ? rows : [], digest, through, mark, isChecked, created });
  };
  const range = publicRange(message.range);
  if (range === undefined) context.clock.defer(() => answer(null, NO_ENTRIES));
  else context.replica.ranges.read(range, message.limit, message.valuesFrom.length > 0, answer);
}

function checkCreations(
  { self, replica }: CoordinatorContext,
  check: CreationCheck | null,
): Pick<RangeReply, 'isChecked' | 'created'> {
  const isChecked = check?.since.incarnation === self.incarnation && replica.created.remembers(check.since.position);
  return { isChecked, created: isChecked ? replica.created.since(check.since.position, check) : null };
}

/** Converts records to rows, and ends the page early if its keys and values exceed the size limit. */
function rowsOf(
  { self, ring, links }: CoordinatorContext,
  page: RangePage,
  valuesFrom: readonly string[],
): Pick<RangeReply, 'rows' | 'through'> {
  const now = links.now();
  const ahead = valuesFrom.slice(0, Math.max(0, valuesFrom.indexOf(self.node)));
  const sendsValues = valuesFrom.includes(self.node);
  const sends = (key: string): boolean => {
    const homes = ring.homeReplicas(key);
    return homes.includes(self.node) && !ahead.some((node) => homes.includes(node));
  };
  const rows: RangeRow[] = [];
  let bytes = 0;
  for (const { key, record } of page.entries) {
    const { accepted, state } = record;
    if (state === null) continue;
    if (bytes > LISTED_BYTES_MAX) return { rows, through: rows.at(-1)!.key };
    // Count every value, sent or not, so that replicas with the same records end their pages at the same key.
    bytes += utf8Length(key) + state.valueLength;
    const status = statusOf(state, state.hasValue, now);
    const hasContent = sendsValues && status === 'live' && (ahead.length === 0 || sends(key));
    rows.push({ key, accepted, status, content: hasContent ? state : null });
  }
  return { rows, through: page.through };
}
