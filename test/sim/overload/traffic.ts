/** Draws seeded traffic: which calls are made, by how many clients, and when. */
import { Prng } from '../plan/prng.js';
import { WORKLOADS, type Workload, type WorkloadName } from './spike.js';

/** Each shape returns the times of `count` calls, as shares of the traffic's duration. */
const SHAPES = {
  evenly: (count) => spread(count, (share) => share),
  'at a rising rate': (count) => spread(count, Math.sqrt),
  'at a falling rate': (count) => spread(count, (share) => 1 - Math.sqrt(1 - share)),
  'at random times': (count, random) => spread(count, () => random.unit()),
  'in clumps': (count, random) => {
    const clumps = spread(random.between(10, 40), () => random.unit());
    return spread(count, () => random.pick(clumps));
  },
} satisfies Record<string, (count: number, random: Prng) => number[]>;

/** One lock limits the counter's commits, so they have no common capacity with other calls. */
const KINDS = (Object.keys(WORKLOADS) as WorkloadName[]).filter((name) => name !== 'counter commits');

export type Shape = keyof typeof SHAPES;

function spread(count: number, timeOf: (share: number) => number): number[] {
  return Array.from({ length: count }, (_, index) => timeOf(index / count)).sort((a, b) => a - b);
}

export interface Traffic {
  readonly seed: number;
  /** The kinds of call, which are mixed at random. */
  readonly kinds: readonly WorkloadName[];
  readonly clients: number;
  readonly shape: Shape;
  /** See `CostlySimulation`. At 10, the clients' process limits the rate of cheap calls. */
  readonly sdkSlowdown: number;
  readonly fastNode?: string;
  /** Whether the oracle has a second queue for reads, as the SDK does. */
  readonly readsApart?: boolean;
}

export function drawTraffic(seed: number): Traffic {
  const random = new Prng(seed, 'traffic');
  return {
    seed,
    kinds: random.shuffle(KINDS).slice(0, random.pick([1, 1, 2, 3])),
    clients: random.pick([1, 1, 2, 8, 32]),
    shape: random.pick(Object.keys(SHAPES) as Shape[]),
    sdkSlowdown: random.pick([1, 1, 1, 10]),
  };
}

export function timesOf({ seed, shape }: Traffic, count: number, durationMs: number): number[] {
  return SHAPES[shape](Math.round(count), new Prng(seed, 'times')).map((share) => share * durationMs);
}

export function workloadOf(
  { seed, kinds }: Traffic,
  callOf = (kind: WorkloadName): Workload => WORKLOADS[kind],
): Workload {
  const random = new Prng(seed, 'kinds');
  return (client, index) => callOf(random.pick(kinds))(client, index);
}

export function titleOf({ seed, kinds, clients, sdkSlowdown, fastNode, readsApart }: Traffic): string {
  const queues = readsApart === true ? ' with a queue for reads' : '';
  const cluster = fastNode === undefined ? '' : ', with one fast node';
  return `seed ${seed}: ${kinds.join(' and ')}${queues} from ${clients} ${sdkSlowdown > 1 ? 'slow ' : ''}clients${cluster}`;
}
