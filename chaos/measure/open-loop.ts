/** Open-loop load generator: starts operations at given rates, whether or not earlier ones have finished. */
import { setTimeout as sleep } from 'node:timers/promises';
import { codeOf, WRONG_ANSWER, type Operations } from './closed-loop.js';

export interface OpenLoopStep {
  /** Operations per second. */
  readonly rate: number;
  readonly count: number;
  /** An operation that is overdue by more is skipped, so that a saturated generator ends on time. Default: no limit. */
  readonly lagMaxMs?: number | undefined;
}

/** Times are in milliseconds from the start of the first step. */
interface OpenLoopListener {
  started?(dueMs: number): void;
  /** `errorCode` is undefined if the operation succeeded. */
  ended(dueMs: number, endMs: number, errorCode: string | undefined): void;
}

export interface LoopClock {
  nowMs(): number;
  /** Resolves when the generator should next look for operations that are due. */
  tick(): Promise<void>;
}

const SYSTEM_CLOCK: LoopClock = { nowMs: () => performance.now(), tick: () => sleep(1) };
/** The most operations started in one turn of the event loop, so that a generator that is behind still reads replies. */
const BURST_MAX = 256;

/**
 * Runs the steps back to back, and resolves once every operation has finished. Count latency from the time at which an
 * operation was due, so that a stall of this process cannot hide a delay (coordinated omission).
 */
export async function runOpenLoop(
  operations: Operations,
  steps: readonly OpenLoopStep[],
  listener: OpenLoopListener,
  clock: LoopClock = SYSTEM_CLOCK,
): Promise<void> {
  const beganMs = clock.nowMs();
  const elapsedMs = (): number => clock.nowMs() - beganMs;
  let inFlight = 0;
  const run = async (dueMs: number): Promise<void> => {
    inFlight += 1;
    listener.started?.(dueMs);
    let errorCode: string | undefined;
    try {
      if (!operations.isRight(await operations.start())) errorCode = WRONG_ANSWER;
    } catch (error) {
      errorCode = codeOf(error);
    }
    listener.ended(dueMs, elapsedMs(), errorCode);
    inFlight -= 1;
  };
  let stepStartMs = 0;
  for (const { rate, count, lagMaxMs = Infinity } of steps) {
    const dueMsOf = (index: number): number => stepStartMs + (index * 1_000) / rate;
    for (let next = 0; next < count; await clock.tick()) {
      const nowMs = elapsedMs();
      next = Math.max(next, Math.ceil(((nowMs - lagMaxMs - stepStartMs) * rate) / 1_000));
      const burstEnd = Math.min(count, next + BURST_MAX);
      for (; next < burstEnd && dueMsOf(next) <= nowMs; next += 1) void run(dueMsOf(next));
    }
    stepStartMs = dueMsOf(count);
  }
  while (inFlight > 0) await clock.tick();
}
