/** Builds the operations for the load generator: SDK calls, echo requests and no-ops. */
import type { EchoClient } from '../echo.js';
import type { Client } from '../../src/index.js';
import type { Operations } from '../../chaos/measure/closed-loop.js';
import type { KeySequence } from './key-sequence.js';
import { SeededRandom } from '../../chaos/measure/seeded-random.js';
import type { Workload } from './workloads.js';

const VALUES = 64;
/** YCSB workload E draws scan lengths uniformly from 1 to this number. */
export const SCANNED_ITEMS_MAX = 100;

/** Cycles through incompressible values of one size. */
export class Values {
  readonly #values: readonly Uint8Array[];
  #next = 0;

  constructor(
    readonly bytes: number,
    seed: number,
  ) {
    const random = new SeededRandom(seed);
    const block = Uint8Array.from({ length: bytes + VALUES }, () => random.below(256));
    this.#values = Array.from({ length: VALUES }, (_, index) => block.subarray(index, index + bytes));
  }

  next(): Uint8Array {
    this.#next = (this.#next + 1) % VALUES;
    return this.#values[this.#next]!;
  }
}

/** The keys, values and random seed of a workload. */
export interface WorkloadData {
  readonly keys: KeySequence;
  readonly values: Values;
  readonly seed: number;
}

export function clientOperations(client: Client, workload: Workload, { keys, values, seed }: WorkloadData): Operations {
  const random = new SeededRandom(seed);
  const options = workload.level === null ? {} : { level: workload.level };
  const get = (): Promise<unknown> => client.get(keys.next(), options);
  const put = (): Promise<unknown> => client.put(keys.next(), values.next(), options);
  const modify = async (): Promise<unknown> => {
    const key = keys.next();
    const read = await client.get(key, options);
    return isStored(read, values.bytes) ? client.put(key, values.next(), options) : read;
  };
  const insert = async (): Promise<unknown> => {
    const index = keys.space.take();
    const result = await client.put(keys.space.name(index), values.next(), options);
    keys.space.stored(index);
    return result;
  };
  const scan = (): Promise<unknown> =>
    client.page({ ...options, from: keys.next(), limit: 1 + random.below(SCANNED_ITEMS_MAX) });
  const { reads, updates, inserts, scans, modifies } = workload;
  const start = weightedChoice(random, [
    [reads, get],
    [updates, put],
    [inserts, insert],
    [scans, scan],
    [modifies, modify],
  ]);
  return { start, isRight: (result) => isStored(result, values.bytes) };
}

type Start = () => Promise<unknown>;

/** Returns a function that starts one of the operations, chosen at random by weight. */
function weightedChoice(random: SeededRandom, shares: readonly (readonly [number, Start])[]): Start {
  const used = shares.filter(([share]) => share > 0);
  const last = used.at(-1)![1];
  if (used.length === 1) return last;
  return () => {
    let choice = random.unit();
    for (const [share, start] of used) {
      if (choice < share) return start();
      choice -= share;
    }
    return last();
  };
}

/** Echo requests with the same key and value sizes as the real workload. */
export function echoOperations(echo: EchoClient, { keys, values }: Omit<WorkloadData, 'seed'>): Operations {
  return { start: () => echo.echo(keys.next(), values.next()), isRight: () => true };
}

/** No-ops that resolve once per event loop iteration, for measuring the load generator's own overhead. */
export function noOperations({ keys, values }: Omit<WorkloadData, 'seed'>): Operations {
  let waiting: (() => void)[] = [];
  const answer = (): void => {
    const answered = waiting;
    waiting = [];
    for (const resolve of answered) resolve();
  };
  const start = (): Promise<void> =>
    new Promise((resolve) => {
      keys.next();
      values.next();
      if (waiting.push(resolve) === 1) setImmediate(answer);
    });
  return { start, isRight: () => true };
}

/** Validates a call's result. Values read by a get or scan must have the expected size; a put result always passes. */
function isStored(result: unknown, valueBytes: number): boolean {
  const { found, value, items } = result as { found?: boolean; value?: Uint8Array; items?: { value: Uint8Array }[] };
  if (items !== undefined) return items.length > 0 && items.every((item) => item.value.length === valueBytes);
  return found === undefined || value?.length === valueBytes;
}
