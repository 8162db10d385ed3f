/** Implements Toxiproxy's toxics: the faults that a proxy applies to a byte stream. */

export type Direction = 'upstream' | 'downstream';

/** A toxic's integer attributes, by their JSON names. */
export type Attributes = Record<string, number>;

export interface Chunk {
  readonly data: Buffer;
  /** The `performance.now()` time at which the chunk was read, or released by the previous latency toxic. */
  readonly atMs: number;
}

/** The operations that a fault (toxic) can perform on one direction of one connection. */
export interface ToxicStream {
  /** The toxic's per-connection state. */
  readonly state: Record<string, number>;
  /** Forwards a chunk, waiting if there is backpressure. */
  write(chunk: Chunk): Promise<void>;
  /** Sleeps for `ms`. Resolves early with false if the toxic is updated or removed. */
  sleep(ms: number): Promise<boolean>;
  /** Ends the connection in this direction. */
  close(): void;
}

/** The implementation of one toxic type. */
interface ToxicKind {
  /** The attributes that this fault type accepts, with their default values. */
  readonly defaults: Attributes;
  /** Number of data chunks that may queue for this fault before the source socket is paused. Default: 1. */
  readonly capacity?: number;
  /** A background task that starts whenever the toxic is added or updated. */
  watch?(flow: ToxicStream, attributes: Attributes): Promise<void>;
  pass(flow: ToxicStream, chunk: Chunk, attributes: Attributes): Promise<void>;
  /** Called at the end of the stream, before the target socket is closed. */
  end?(flow: ToxicStream, attributes: Attributes): Promise<unknown>;
  /** Whether removing the toxic closes the affected connections. */
  readonly closesWhenRemoved?: boolean;
  /** Whether connections opened while the toxic is active close with a TCP reset. */
  readonly resets?: boolean;
}

/** A fault (a "toxic" in Toxiproxy's terms) configured on one direction of one proxy. */
export interface Toxic {
  readonly name: string;
  readonly type: string;
  readonly kind: ToxicKind;
  /** `upstream` or `downstream`, in the letter case that the API request used. */
  readonly stream: string;
  readonly direction: Direction;
  /** Fraction of connections affected, from 0 to 1. */
  toxicity: number;
  readonly attributes: Attributes;
}

const noop: ToxicKind = { defaults: {}, pass: (flow, chunk) => flow.write(chunk) };

/** Delays data by `latency` ± `jitter` milliseconds without reordering it. */
const latency: ToxicKind = {
  defaults: { latency: 0, jitter: 0 },
  capacity: 1_024,
  async pass(flow, chunk, { latency: base = 0, jitter = 0 }) {
    const atMs = chunk.atMs + base + (jitter > 0 ? Math.floor(Math.random() * jitter * 2) - jitter : 0);
    // If the toxic is removed during the delay, the chunk is forwarded immediately.
    const slept = await flow.sleep(atMs - performance.now());
    await flow.write(slept ? { ...chunk, atMs } : chunk);
  },
};

/** The bandwidth toxic splits large chunks into parts that each take this long. */
const BANDWIDTH_SLICE_MS = 100;
/** The longest delay that `setTimeout` supports, about 25 days. */
const TIMER_DELAY_MAX_MS = 2 ** 31 - 1;

/** Limits a connection to `rate` KB/s, which are bytes per millisecond; 0 lets nothing through. */
const bandwidth: ToxicKind = {
  defaults: { rate: 0 },
  async pass(flow, chunk, { rate = 0 }) {
    for (let rest = chunk.data; rest.length > 0;) {
      const partMs = Math.min(rest.length / rate, BANDWIDTH_SLICE_MS);
      const slept = await (rate > 0 ? sleepCompensated(flow, partMs) : flow.sleep(TIMER_DELAY_MAX_MS));
      const part = slept ? rest.subarray(0, rate * BANDWIDTH_SLICE_MS) : rest;
      await flow.write({ ...chunk, data: part });
      rest = rest.subarray(part.length);
    }
  },
};

/** Sleeps for `ms`, carrying the timing error over to the next call because timers have only 1 ms resolution. */
async function sleepCompensated(flow: ToxicStream, ms: number): Promise<boolean> {
  const owedMs = (flow.state['owedMs'] ?? 0) + ms;
  const startMs = performance.now();
  const slept = owedMs < 1 || (await flow.sleep(owedMs));
  flow.state['owedMs'] = slept ? owedMs - (performance.now() - startMs) : 0;
  return slept;
}

/**
 * Drops all data, and closes a connection that is idle for `timeout` milliseconds (never if 0). Removing the toxic also
 * closes the connection, because its stream has lost bytes.
 */
const timeout: ToxicKind = {
  defaults: { timeout: 0 },
  closesWhenRemoved: true,
  async watch(flow, { timeout: silentMs = 0 }) {
    if (silentMs === 0) return;
    flow.state['heardMs'] = performance.now();
    for (let leftMs = silentMs; leftMs > 0; leftMs = flow.state['heardMs'] + silentMs - performance.now()) {
      if (!(await flow.sleep(leftMs))) return;
    }
    flow.close();
  },
  async pass(flow) {
    flow.state['heardMs'] = performance.now();
  },
};

/** Ends a connection once it has carried `bytes` bytes. */
const limitData: ToxicKind = {
  defaults: { bytes: 0 },
  async pass(flow, chunk, { bytes = 0 }) {
    const carried = flow.state['carried'] ?? 0;
    const data = chunk.data.subarray(0, Math.max(0, bytes - carried));
    flow.state['carried'] = carried + data.length;
    if (data.length > 0) await flow.write({ ...chunk, data });
    if (carried + data.length >= bytes) flow.close();
  },
};

/** Delays closing a connection by `delay` milliseconds. */
const slowClose: ToxicKind = {
  ...noop,
  defaults: { delay: 0 },
  end: (flow, { delay = 0 }) => flow.sleep(delay),
};

/** Cuts chunks into pieces of `average_size` plus or minus `size_variation` bytes, `delay` microseconds apart. */
const slicer: ToxicKind = {
  defaults: { average_size: 0, size_variation: 0, delay: 0 },
  async pass(flow, chunk, attributes) {
    for (const { from, to } of splitIntoPieces(0, chunk.data.length, attributes, 0)) {
      await flow.write({ ...chunk, data: chunk.data.subarray(from, to) });
      if (await sleepCompensated(flow, attributes['delay']! / 1_000)) continue;
      if (to < chunk.data.length) await flow.write({ ...chunk, data: chunk.data.subarray(to) });
      return;
    }
  },
};

interface Piece {
  readonly from: number;
  readonly to: number;
}

const SPLIT_DEPTH_MAX = 32;

/** Recursively splits a range near its middle until the pieces are small enough, so that their sizes vary evenly. */
export function splitIntoPieces(from: number, to: number, attributes: Attributes, depth: number): Piece[] {
  const { average_size: average = 0, size_variation: variation = 0 } = attributes;
  if (to - from <= 1 || to - from - average <= variation || depth >= SPLIT_DEPTH_MAX) return [{ from, to }];
  const shift = variation > 0 ? Math.floor(Math.random() * variation * 2) - variation : 0;
  const middle = Math.min(to - 1, Math.max(from + 1, from + Math.floor((to - from) / 2) + shift));
  return [
    ...splitIntoPieces(from, middle, attributes, depth + 1),
    ...splitIntoPieces(middle, to, attributes, depth + 1),
  ];
}

/** Closes a connection `timeout` ms after its first data, with a TCP reset if it was opened under this toxic. */
const resetPeer: ToxicKind = {
  defaults: { timeout: 0 },
  resets: true,
  async pass(flow, _, attributes) {
    await flow.sleep(attributes['timeout']!);
    flow.close();
  },
  end: (flow, attributes) => flow.sleep(attributes['timeout']!),
};

export const TOXICS: Readonly<Record<string, ToxicKind>> = {
  bandwidth,
  latency,
  limit_data: limitData,
  noop,
  reset_peer: resetPeer,
  slicer,
  slow_close: slowClose,
  timeout,
};
