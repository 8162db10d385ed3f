/** AbortSignal helpers. Calls that share a signal also share one event listener. */
import type { Clock } from '../../ports/clock.js';
import type { Call } from '../call.js';

interface SignalSubscription<T> {
  readonly calls: Set<T>;
  readonly stop: () => void;
}

export class Aborts<T extends Pick<Call, 'signal'> = Call> {
  readonly #bySignal = new Map<AbortSignal, SignalSubscription<T>>();

  constructor(private readonly aborted: (call: T, reason: unknown) => void) {}

  /** Aborts the call when the signal fires. The caller must call `unwatch` when the call ends. */
  watch(call: T, signal: AbortSignal): void {
    const watched = this.#bySignal.get(signal) ?? this.#listen(signal);
    call.signal = signal;
    watched.calls.add(call);
  }

  unwatch(call: T): void {
    const { signal } = call;
    if (signal === null) return;
    call.signal = null;
    const watched = this.#bySignal.get(signal);
    watched?.calls.delete(call);
    if (watched?.calls.size !== 0) return;
    watched.stop();
    this.#bySignal.delete(signal);
  }

  #listen(signal: AbortSignal): SignalSubscription<T> {
    const calls = new Set<T>();
    const abort = (): void => {
      for (const call of [...calls]) this.aborted(call, signal.reason);
    };
    signal.addEventListener('abort', abort);
    const watched = { calls, stop: () => signal.removeEventListener('abort', abort) };
    this.#bySignal.set(signal, watched);
    return watched;
  }
}

/**
 * Settles like `promise`, or rejects with `aborted(signal.reason)` if the signal fires first. The underlying work is
 * not cancelled, so other callers can keep waiting for it.
 */
export function unlessAborted<T>(
  promise: Promise<T>,
  signal: AbortSignal | undefined,
  aborted: (reason: unknown) => Error,
): Promise<T> {
  if (signal === undefined) return promise;
  return new Promise((resolve, reject) => {
    const giveUp = (): void => reject(aborted(signal.reason));
    const stop = onAbort(signal, giveUp);
    if (signal.aborted) giveUp();
    // Attach the handlers even after an abort: an unhandled rejection would crash the process.
    promise.then(resolve, reject).finally(stop);
  });
}

/** Calls `abort` when the signal fires, but not if it already has. Returns a function that removes the listener. */
export function onAbort(signal: AbortSignal | undefined, abort: () => void): () => void {
  if (signal === undefined) return () => undefined;
  signal.addEventListener('abort', abort, { once: true });
  return () => signal.removeEventListener('abort', abort);
}

/** Waits until the time has passed, the signal is aborted, or `sooner` resolves. */
export function pause(
  clock: Clock,
  ms: number,
  signal: AbortSignal | undefined,
  sooner?: Promise<unknown>,
): Promise<void> {
  if (signal?.aborted === true) return Promise.resolve();
  return new Promise((resolve) => {
    const over = (): void => {
      timer.cancel();
      stop();
      resolve();
    };
    const timer = clock.setTimer(ms, over);
    const stop = onAbort(signal, over);
    void sooner?.then(over);
  });
}
