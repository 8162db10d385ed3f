/** The properties of the upload budget, under seeded traffic in simulated time. */
import test, { type ExecutionContext } from 'ava';
import { Prng } from '../../sim/plan/prng.js';
import { BUDGET_BYTES, KIBIBYTE, MEBIBYTE, READERS, simulate, type Plan, type Transfer } from './upload-traffic.js';

/** Set UPLOAD_SEEDS to search further. */
const SEEDS = Number(process.env['UPLOAD_SEEDS'] ?? 4);
const REQUEST_BYTES_MAX = 4 * MEBIBYTE;
/** Two requests can exceed the budget, and a Redis buffer can be twice as large as its command. */
const BOUND_BYTES = BUDGET_BYTES + 2 * 2 * REQUEST_BYTES_MAX;

type Sender = (index: number) => Pick<Plan, 'connection' | 'user'>;

function sender(host: string, user: string | undefined, firstPort: number, connections: number): Sender {
  return (index) => ({ connection: `${host}:${firstPort + (index % connections)}`, user });
}

/** Uploads that send at most `sentBytesMax` in all, then stall or trickle, and start again when they are refused. */
function stalling(random: Prng, host: string, user: string | undefined, sentBytesMax = Infinity): Plan[] {
  const count = random.pick([10, 50, 200, 600]);
  const from = sender(host, user, 1_000, random.pick([1, 7, count]));
  const [sizeBytes, share] = [random.pick([200_000, MEBIBYTE, REQUEST_BYTES_MAX]), random.pick([0, 0.02, 0.3, 0.99])];
  return Array.from({ length: count }, (_, index) => ({
    ...from(index),
    startMs: random.below(3_000),
    sizeBytes,
    burstBytes: Math.floor(Math.min(5 + share * sizeBytes, sentBytesMax / count)),
    bytesPerSecond: random.pick([0, 10]),
    repeats: true,
  }));
}

/** Fast uploads at random times, and one that takes half a minute. */
function honest(random: Prng, from: Sender): Plan[] {
  return Array.from({ length: 10 }, (_, index) => {
    const sizeBytes = Math.floor(random.between(100_000, MEBIBYTE));
    const bytesPerSecond = index === 0 ? sizeBytes / 30 : random.between(2, 20) * MEBIBYTE;
    return { ...from(index), startMs: random.below(20_000), sizeBytes, burstBytes: 0, bytesPerSecond };
  });
}

for (const [name, reader] of Object.entries(READERS)) {
  /** Asserts for each seed that the expected uploads complete within the memory bound. */
  const check = async (
    t: ExecutionContext,
    waitMsMax: number,
    generate: (random: Prng) => { expected: Plan[]; others?: Plan[] },
  ): Promise<void> => {
    for (let seed = 1; seed <= SEEDS; seed += 1) {
      const { expected, others = [] } = generate(new Prng(seed, t.title));
      const { transfers, peakBytes, leftovers } = await simulate(reader, [...expected, ...others], expected.length);
      const isHarmed = ({ state, waitedMs }: Transfer): boolean => state !== 'done' || waitedMs > waitMsMax;
      t.deepEqual(transfers.slice(0, expected.length).filter(isHarmed).slice(0, 1), [], `seed ${seed}`);
      t.true(peakBytes <= BOUND_BYTES, `seed ${seed} held ${peakBytes} bytes`);
      t.deepEqual(leftovers, [0, 0, 0], `seed ${seed}`);
    }
  };

  test(`${name} that stall delay another user by at most two checks`, (t) =>
    check(t, 4_000, (random) => ({
      expected: honest(random, sender('host', 'bob', 0, random.pick([1, 10]))),
      others: stalling(random, 'host', 'ada'),
    })));

  test(`${name} that stall delay another host by at most two checks, without users`, (t) =>
    check(t, 4_000, (random) => ({
      expected: honest(random, sender('there', undefined, 0, random.pick([1, 10]))),
      others: stalling(random, 'here', undefined),
    })));

  test(`${name} that stall after an eighth of the budget do not delay even their own sender`, (t) =>
    check(t, 0, (random) => ({
      expected: honest(random, sender('host', undefined, 0, random.pick([1, 10]))),
      others: stalling(random, 'host', undefined, BUDGET_BYTES / 8),
    })));

  test(`slow ${name} complete if all fit in the budget`, (t) =>
    check(t, Infinity, (random) => {
      const count = random.pick([8, 32, 128]);
      const from = sender('host', 'ada', 0, random.pick([1, 3, count]));
      const sizeBytes = BUDGET_BYTES / count - 65 * KIBIBYTE;
      const plan = (_: unknown, index: number): Plan => {
        const bytesPerSecond = sizeBytes / random.between(15, 100);
        return { ...from(index), startMs: random.below(5_000), sizeBytes, burstBytes: 0, bytesPerSecond };
      };
      return { expected: Array.from({ length: count }, plan) };
    }));

  test(`steady ${name} of several times the budget all complete`, (t) =>
    check(t, Infinity, (random) => {
      const count = random.pick([60, 180]);
      const senders = ['ada', 'bob'].map((user) => sender(user, user, 0, random.pick([1, 3, count])));
      const plan = (_: unknown, index: number): Plan => {
        const sizeBytes = Math.floor(random.between(100_000, 2 * MEBIBYTE));
        const bytesPerSecond = sizeBytes / random.between(0.1, 4);
        return { ...random.pick(senders)(index), startMs: random.below(500), sizeBytes, burstBytes: 0, bytesPerSecond };
      };
      return { expected: Array.from({ length: count }, plan) };
    }));
}
