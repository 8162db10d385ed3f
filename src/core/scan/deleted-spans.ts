/**
 * Remembers long runs of deleted keys, so that later scans can skip them (docs/protocol.md rule 22d). A span may be
 * skipped only if the same replicas confirm that no key in it has received a value since they listed it.
 */
import {
  compareEnds,
  compareInScanOrder,
  compareKeys,
  keyAfter,
  rangeAfterKey,
  rangeThroughKey,
  type KeyRange,
} from './key-range.js';
import type { MergedRow } from './range-merge.js';
import type { CreatedBounds, CreationMark } from './range-rows.js';

/** Shorter runs of tombstones cost less to read again than to skip. */
export const SPAN_TOMBSTONES_MIN = 16;
const SPANS_MAX = 256;

/** A key range in which the replicas in `marks` agreed that no key has a value. */
export interface DeletedSpan extends KeyRange {
  /** Identifies the epochs, level and replicas of the read. Only a read with the same signature may use the span. */
  readonly signature: string;
  readonly marks: ReadonlyMap<string, CreationMark>;
}

/** A completed read of a range. */
interface SpanEvidence extends Pick<DeletedSpan, 'signature' | 'marks'> {
  /** The range that was read, which starts where `skipped` ends. */
  readonly range: KeyRange;
  readonly rows: readonly MergedRow[];
  /** The span that the read skipped and that the replicas confirmed. */
  readonly skipped: DeletedSpan | undefined;
  /** The span that ended the previous read of the same scan. */
  readonly previous: DeletedSpan | undefined;
}

export class DeletedSpans {
  /** Least recently confirmed first. */
  readonly #spans = new Set<DeletedSpan>();

  /** Returns the span that covers the start of `range` and reaches farthest. */
  at(range: KeyRange, signature: string): DeletedSpan | undefined {
    let best: DeletedSpan | undefined;
    for (const span of this.#spans) {
      if (span.signature !== signature || span.reverse !== range.reverse || !coversStart(span, range)) continue;
      if (best === undefined || compareInScanOrder(range, endOf(span), endOf(best)) > 0) best = span;
    }
    return best;
  }

  /** Records the runs of tombstones in a read. Returns the span that reaches the read's last row, if there is one. */
  learn({ signature, marks, range, rows, skipped, previous }: SpanEvidence): DeletedSpan | undefined {
    let last: DeletedSpan | undefined;
    for (let start = 0, end: number; start <= rows.length; start = end + 1) {
      for (end = start; end < rows.length && isUnanimousTombstone(rows[end]!);) end += 1;
      const before = start === 0 ? skipped : undefined;
      if (before === undefined && end - start < SPAN_TOMBSTONES_MIN) continue;
      const first = before ?? (start === 0 ? range : rangeAfterKey(range, rows[start - 1]!.row.key));
      const bounds = end === start ? first : rangeThroughKey(first, rows[end - 1]!.row.key);
      let span: DeletedSpan = { from: bounds.from, to: bounds.to, reverse: range.reverse, signature, marks };
      // Join two spans under the older marks, which are valid for both.
      if (start === 0 && previous?.signature === signature && previous !== skipped) span = joinSpans(previous, span);
      this.#add(span);
      last = end === rows.length ? span : undefined;
    }
    return last;
  }

  /** Replaces a span by its parts on either side of the keys that were created in it. */
  split(span: DeletedSpan, { first, last }: CreatedBounds): void {
    if (!this.#spans.delete(span)) return;
    for (const part of [
      { ...span, to: first },
      { ...span, from: keyAfter(last) },
    ])
      if (part.to === '' || compareKeys(part.from, part.to) < 0) this.#add(part);
  }

  forget(span: DeletedSpan): void {
    this.#spans.delete(span);
  }

  #add(span: DeletedSpan): void {
    for (const other of this.#spans) if (contains(span, other)) this.#spans.delete(other);
    this.#spans.add(span);
    if (this.#spans.size > SPANS_MAX) this.#spans.delete(this.#spans.values().next().value!);
  }
}

/** Returns the part of `range` that follows a span at its start. The result may be empty. */
export function afterSpan(range: KeyRange, span: DeletedSpan): KeyRange {
  return range.reverse ? { ...range, to: span.from } : { ...range, from: span.to };
}

function isUnanimousTombstone({ status, holding, answered }: MergedRow): boolean {
  return status === 'deleted' && holding === answered;
}

/** Returns the bound at which a span ends in scan order. That bound is never open, because it derives from a key. */
function endOf({ from, to, reverse }: DeletedSpan): string {
  return reverse ? from : to;
}

function joinSpans(first: DeletedSpan, second: DeletedSpan): DeletedSpan {
  return first.reverse ? { ...first, from: second.from } : { ...first, to: second.to };
}

/** Whether `range` starts inside the span or exactly at its end. */
function coversStart(span: DeletedSpan, { from, to, reverse }: KeyRange): boolean {
  if (!reverse) return compareKeys(span.from, from) <= 0 && compareKeys(from, span.to) <= 0;
  return compareEnds(span.from, to) <= 0 && compareEnds(to, span.to) <= 0;
}

function contains(outer: DeletedSpan, inner: DeletedSpan): boolean {
  const isAlike = outer.signature === inner.signature && outer.reverse === inner.reverse;
  return isAlike && compareKeys(outer.from, inner.from) <= 0 && compareEnds(inner.to, outer.to) <= 0;
}
