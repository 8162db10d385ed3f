/** The interface of a compared store: its server processes and its client calls. */
import type { MeasuredProcess } from '../measure.js';

export interface Store extends AsyncDisposable {
  readonly servers: readonly MeasuredProcess[];
  /** Client calls by name. Names that start with `put` are writes; all others are reads. */
  readonly calls: Readonly<Record<string, Call>>;
}

export interface Call {
  readonly start: (key: string, value: Uint8Array) => Promise<unknown>;
  /** Extracts the value from a read's result. Omitted for writes. */
  readonly foundBy?: (result: unknown) => Uint8Array | null | undefined;
}
