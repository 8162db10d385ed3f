import { PIPE_HEARTBEAT_MS } from '../../core/defaults.js';
import type { Clock, Timer } from '../../ports/clock.js';

/**
 * Sets the timeout of a connection attempt. It runs in steps, so that a pause of this process uses up only one step. An
 * application often blocks its event loop while it starts, and a handshake makes no progress meanwhile.
 */
export function setConnectTimer(clock: Clock, timeoutMs: number, run: () => void): Timer {
  let timer: Timer;
  const wait = (leftMs: number): void => {
    const stepMs = Math.min(leftMs, PIPE_HEARTBEAT_MS);
    timer = clock.setTimer(stepMs, stepMs === leftMs ? run : () => wait(leftMs - stepMs));
  };
  wait(timeoutMs);
  return { cancel: () => timer.cancel() };
}
