import type { ConsoleClock } from '../../src/console/ports.js';
import type { Clock, Timer } from '../../src/ports/clock.js';

/** Runs a console on a fake or simulated clock. */
export function consoleClockOf(clock: Clock): ConsoleClock {
  return {
    wallMs: () => clock.physicalMicros() / 1_000,
    monotonicMs: () => clock.monotonicMs(),
    every: (intervalMs, run): Timer => {
      const tick = (): void => {
        timer = clock.setTimer(intervalMs, tick);
        run();
      };
      let timer = clock.setTimer(intervalMs, tick);
      return { cancel: () => timer.cancel() };
    },
    sleep: (ms) => new Promise((resolve) => clock.setTimer(ms, resolve)),
  };
}
