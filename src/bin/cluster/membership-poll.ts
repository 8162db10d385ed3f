const MEMBERSHIP_POLL_MS = 1_000;

/**
 * Runs `poll` every second, unless the previous run is still in flight. A failed run is ignored. Returns a function
 * that stops polling and waits for the last run.
 */
export function pollMembership(poll: () => Promise<void>): () => Promise<void> {
  let running: Promise<void> | undefined;
  const timer = setInterval(() => {
    running ??= poll()
      .catch(() => undefined)
      .finally(() => (running = undefined));
  }, MEMBERSHIP_POLL_MS).unref();
  return async () => {
    clearInterval(timer);
    await running;
  };
}
