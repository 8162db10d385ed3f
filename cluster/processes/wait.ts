import { setTimeout as sleep } from 'node:timers/promises';

const POLL_MS_MIN = 10;
const POLL_MS_MAX = 500;
/** The poll interval as a fraction of the time waited so far. Backing off reduces the load on a starting node. */
const POLL_SHARE_OF_WAIT = 0.1;

/** Polls `ask` until it returns a value. Returns undefined if `progress` stays unchanged for `timeoutMs`. */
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

/** Polls a condition. Returns false if it is not met within `timeoutMs`. */
export async function waitUntil(holds: () => boolean | Promise<boolean>, timeoutMs: number): Promise<boolean> {
  return (await waitFor(async () => ((await holds()) ? true : undefined), timeoutMs)) ?? false;
}
