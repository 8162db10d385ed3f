/** The signals that request a graceful shutdown. */
export const STOP_SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

let isHangupIgnored = false;

/** Makes SIGHUP do nothing. Call it before {@link waitForStopSignal}. */
export function ignoreHangups(): void {
  isHangupIgnored = true;
  process.on('SIGHUP', () => undefined);
}

/**
 * Makes a stop signal end the process until {@link waitForStopSignal} takes over. The default action is not enough,
 * because Linux skips it for the first process of a container.
 */
export function exitOnStopSignal(): void {
  for (const signal of activeSignals()) process.on(signal, exitNow);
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
    for (const signal of activeSignals())
      process[again === undefined ? 'once' : 'on'](signal, onSignal).off(signal, exitNow);
  });
}

function activeSignals(): readonly NodeJS.Signals[] {
  return STOP_SIGNALS.filter((signal) => signal !== 'SIGHUP' || !isHangupIgnored);
}

function exitNow(): void {
  process.exit();
}
