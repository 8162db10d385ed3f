/**
 * Recent message delays between nodes, for this node's reads and all nodes' writes. The staleness model draws random
 * samples from them.
 */
import { BoundedStaleness, type Delay, type MonteCarloTrial } from './bounded-staleness.js';
import type { Level } from '../level.js';

export interface NodeDelay extends Delay {
  readonly node: string;
}

/** The delay of one write at each replica. */
export interface TimedWrite {
  /** The number of acknowledgements that the write waited for. */
  readonly required: number;
  readonly delays: readonly NodeDelay[];
}

interface LastWrite {
  /** The id of the write's coordinator. */
  readonly writer: string;
  /** The time from the write's acknowledgement to the start of the read. */
  readonly msAgo: number;
}

/** Samples kept per pair of nodes. */
const DELAYS_KEPT = 128;
const MONTE_CARLO_TRIALS = 400;
/**
 * How long a staleness model is cached per writer and replica set. Building one takes milliseconds, and at ten samples
 * per second most of its inputs have been replaced after this time.
 */
const MODEL_LIFETIME_MS = 10_000;
const MODELS_MAX = 64;

/** A ring buffer of the latest samples. */
class SampleRingBuffer<T> {
  readonly #items: T[] = [];
  #addedCount = 0;

  add(item: T): void {
    this.#items[this.#addedCount % DELAYS_KEPT] = item;
    this.#addedCount += 1;
  }

  every(test: (item: T) => boolean): boolean {
    return this.#items.every(test);
  }

  /** Returns a random sample. The buffer must not be empty. */
  draw(unit: () => number): T {
    return this.#items[Math.floor(unit() * this.#items.length)]!;
  }
}

class DelaysByNode {
  readonly required = new SampleRingBuffer<number>();
  readonly #nodes = new Map<string, SampleRingBuffer<Delay>>();

  add(delays: readonly NodeDelay[]): void {
    for (const { node, there, back } of delays) {
      let ring = this.#nodes.get(node);
      if (ring === undefined) this.#nodes.set(node, (ring = new SampleRingBuffer()));
      ring.add({ there, back });
    }
  }

  /** Returns each node's samples, or undefined if any node has none. */
  of(nodes: readonly string[]): readonly SampleRingBuffer<Delay>[] | undefined {
    const rings = nodes.map((node) => this.#nodes.get(node)).filter((ring) => ring !== undefined);
    return rings.length === nodes.length ? rings : undefined;
  }
}

export class PeerLatencySamples {
  readonly #reads = new DelaysByNode();
  readonly #writes = new Map<string, DelaysByNode>();
  readonly #models = new Map<string, { readonly model: BoundedStaleness; readonly madeAtMs: number }>();

  constructor(private readonly unit: () => number) {}

  addRead(delays: readonly NodeDelay[]): void {
    this.#reads.add(delays);
  }

  /** @param writer - the id of the write's coordinator */
  addWrite(writer: string, { required, delays }: TimedWrite): void {
    let writes = this.#writes.get(writer);
    if (writes === undefined) this.#writes.set(writer, (writes = new DelaysByNode()));
    writes.required.add(required);
    writes.add(delays);
  }

  /**
   * Returns the probability that a read at `replicas[0]` misses the write, or undefined without enough samples. Most
   * reads start later than the slowest measured write arrived, so they cannot be stale and need no model.
   */
  staleChance(
    level: Level,
    { writer, msAgo }: LastWrite,
    replicas: readonly string[],
    nowMs: number,
  ): number | undefined {
    const writes = this.#writes.get(writer)?.of(replicas);
    if (writes === undefined || this.#reads.of(replicas) === undefined) return undefined;
    if (writes.every((ring) => ring.every(({ there }) => there <= msAgo))) return 0;
    return this.model(writer, replicas, nowMs)?.chance(level, msAgo);
  }

  /**
   * Returns the staleness model for reads at `replicas[0]` of writes by `writer`, or undefined without enough samples.
   */
  model(writer: string, replicas: readonly string[], nowMs: number): BoundedStaleness | undefined {
    // The order of the other replicas does not affect the model.
    const name = [writer, replicas[0], ...replicas.slice(1).sort()].join(' ');
    const known = this.#models.get(name);
    if (known !== undefined && nowMs - known.madeAtMs < MODEL_LIFETIME_MS) return known.model;
    const draws = this.#drawTrials(writer, replicas);
    if (draws === undefined) return undefined;
    if (this.#models.size >= MODELS_MAX) this.#models.clear();
    const model = new BoundedStaleness(draws);
    this.#models.set(name, { model, madeAtMs: nowMs });
    return model;
  }

  #drawTrials(writer: string, replicas: readonly string[]): MonteCarloTrial[] | undefined {
    const written = this.#writes.get(writer);
    const [writes, reads] = [written?.of(replicas), this.#reads.of(replicas)];
    if (written === undefined || writes === undefined || reads === undefined) return undefined;
    const { unit } = this;
    return Array.from({ length: MONTE_CARLO_TRIALS }, () => ({
      required: written.required.draw(unit),
      writes: writes.map((ring) => ring.draw(unit)),
      reads: reads.map((ring) => ring.draw(unit)),
    }));
  }
}
