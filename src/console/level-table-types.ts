/** The table of consistency levels, ready for display. The page and `fulcrum top` only lay it out. */
import type { Level } from '../core/level.js';
import type { TransactionCall } from '../core/live/live-sample.js';

/** One table cell. */
export interface Figure {
  readonly text: string;
  readonly remark: string;
  /** A median in milliseconds, or a share from 0 to 1. Absent if unknown. */
  readonly value?: number | undefined;
  /** The 99th percentile of a latency. */
  readonly p99?: number | undefined;
  /** True if the figure comes from sampled requests at other levels. */
  readonly isEstimate?: boolean | undefined;
}

export interface RowFigures {
  readonly rate: string;
  readonly readLatency: Figure;
  readonly writeLatency: Figure;
  readonly stale: Figure;
  readonly success: Figure;
  readonly linearizable: Figure;
}

export interface LevelFigures extends RowFigures {
  readonly level: Level;
}

/**
 * The table row for commits or for snapshots. These calls have no choice of consistency level, so their figures are
 * never estimates.
 */
interface TransactionFigures extends RowFigures {
  readonly name: TransactionCall;
}

export interface SideFigures {
  readonly nodes: readonly string[];
  /** The side's zones or nodes. */
  readonly name: string;
  readonly levels: readonly LevelFigures[];
  /** One row for commits and one for snapshots. A row is omitted if clients made no such calls. */
  readonly transactions: readonly TransactionFigures[];
}

export interface LevelTable {
  /** A summary that repeats figures of the table. */
  readonly headline: string;
  /** Where and for how long the figures were measured. */
  readonly scope: string;
  /** One entry, or one for each side of a partition. */
  readonly sides: readonly SideFigures[];
}
