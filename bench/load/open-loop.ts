/** Open-loop load generator: starts operations at a fixed rate, whether or not earlier ones have finished. */
import { setTimeout as sleep } from 'node:timers/promises';
import { codeOf, emptyTally, WRONG_ANSWER, type Operations, type Tally } from './closed-loop.js';

export interface OpenLoopPlan {
  /** Operations per second. */
  readonly rate: number;
  readonly count: number;
}

interface LoopClock {
  nowMs(): number;
  /** Resolves when the generator should next look for operations that are due. */
  tick(): Promise<void>;
}

const SYSTEM_CLOCK: LoopClock = { nowMs: () => performance.now(), tick: () => sleep(1) };

/**
 * Resolves once every operation has finished. Latency counts from the time at which an operation was due, so a stall of
 * this process cannot hide a delay (coordinated omission).
 */
export async function runOpenLoop(
  operations: Operations,
  { rate, count }: OpenLoopPlan,
  clock: LoopClock = SYSTEM_CLOCK,
): Promise<Tally> {
  const { latency, errors } = emptyTally();
  const countError = (code: string): void => void errors.set(code, (errors.get(code) ?? 0) + 1);
  let [started, finished] = [0, 0];
  const run = async (dueMs: number): Promise<void> => {
    try {
      if (operations.isRight(await operations.start())) latency.record(clock.nowMs() - dueMs);
      else countError(WRONG_ANSWER);
    } catch (error) {
      countError(codeOf(error));
    }
    finished += 1;
  };
  const beganMs = clock.nowMs();
  const nextDueMs = (): number => beganMs + (started * 1_000) / rate;
  while (finished < count) {
    for (const nowMs = clock.nowMs(); started < count && nextDueMs() <= nowMs; started += 1) void run(nextDueMs());
    await clock.tick();
  }
  return { latency, errors };
}
