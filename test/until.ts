import { setTimeout as sleep } from 'node:timers/promises';

const POLL_MS_MIN = 2;
const POLL_MS_MAX = 50;
/** Detects a hang before AVA's own timeout, which would not name the condition. */
export const HANG_TIMEOUT_MS = 280_000;

type Condition<T> = () => T | Promise<T>;

/** Polls until the condition is true. The poll interval grows, to leave CPU time for the processes under test. */
export function until(condition: Condition<boolean>, description?: string): Promise<void>;
/** Polls until the condition's result is neither false nor undefined, and returns that result. */
export function until<T>(condition: Condition<T | false | undefined>, description?: string): Promise<T>;
export async function until(condition: Condition<unknown>, description = condition.toString()): Promise<unknown> {
  const deadlineMs = performance.now() + HANG_TIMEOUT_MS;
  for (let pollMs = POLL_MS_MIN; ; pollMs = Math.min(1.5 * pollMs, POLL_MS_MAX)) {
    const result = await condition();
    if (result !== false && result !== undefined) return result;
    if (performance.now() > deadlineMs) throw new Error(`timed out waiting until ${description}`);
    await sleep(pollMs);
  }
}
