/** The signals that request a graceful shutdown. */
export const STOP_SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

/**
 * Resolves with the name of the first stop signal. Later signals call `again`; without it, repeating the signal
 * terminates the process.
 */
export function waitForStopSignal(again?: (signal: string) => void): Promise<string> {
  return new Promise((resolve) => {
    let wasSignalled = false;
    const onSignal = (signal: string): void => {
      if (wasSignalled) return again?.(signal);
      wasSignalled = true;
      resolve(signal);
    };
    for (const signal of STOP_SIGNALS) process[again === undefined ? 'once' : 'on'](signal, onSignal);
  });
}
