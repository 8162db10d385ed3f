/** The signals that request a graceful shutdown. */
export const STOP_SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

let isHangupIgnored = false;

/** Makes SIGHUP do nothing. Call it before {@link waitForStopSignal}. */
export function ignoreHangups(): void {
  isHangupIgnored = true;
  process.on('SIGHUP', () => undefined);
}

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
    for (const signal of STOP_SIGNALS)
      if (signal !== 'SIGHUP' || !isHangupIgnored) process[again === undefined ? 'once' : 'on'](signal, onSignal);
  });
}
