import { setTimeout as sleep } from 'node:timers/promises';

const POLL_MS_MIN = 10;
const POLL_MS_MAX = 500;
/** Asking costs both sides, most of all a node that has just started: what takes long is asked for seldom. */
const POLL_SHARE_OF_WAIT = 0.1;

/** Asks until there is an answer; undefined when `timeoutMs` have passed without one. */
export async function waitFor<T>(
  ask: () => T | undefined | Promise<T | undefined>,
  timeoutMs: number,
  progress: () => unknown = () => undefined,
): Promise<T | undefined> {
  const beganMs = performance.now();
  let deadline = beganMs + timeoutMs;
  for (let before = progress(); ;) {
    const answer = await ask();
    if (answer !== undefined) return answer;
    const now = progress();
    if (now !== before) deadline = performance.now() + timeoutMs;
    before = now;
    if (performance.now() >= deadline) return undefined;
    await sleep(Math.min(POLL_MS_MAX, Math.max(POLL_MS_MIN, (performance.now() - beganMs) * POLL_SHARE_OF_WAIT)));
  }
}

/** Whether the condition came to hold within `timeoutMs`. */
export async function waitUntil(holds: () => boolean | Promise<boolean>, timeoutMs: number): Promise<boolean> {
  return (await waitFor(async () => ((await holds()) ? true : undefined), timeoutMs)) ?? false;
}
