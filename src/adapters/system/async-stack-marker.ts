/**
 * Looks for a marker in V8's asynchronous stack trace. AsyncLocalStorage would also follow work that the task starts but
 * does not await.
 */
import type { CallStacks } from '../../ports/call-stacks.js';

/** A computed name, which survives minification. */
const MARKER = 'fulcrumMarkedCall';
const FRAMES_MAX = 64;

const { [MARKER]: runMarked } = {
  [MARKER]: async <T>(task: () => T | Promise<T>): Promise<T> => {
    // Only a function that awaits appears in the trace.
    const result = await task();
    return result;
  },
};

function hasMarker(_error: Error, frames: readonly NodeJS.CallSite[]): boolean {
  return frames.some((frame) => frame.getFunctionName() === MARKER);
}

function isMarked(): boolean {
  const { stackTraceLimit } = Error;
  const prepareStackTrace: unknown = Reflect.get(Error, 'prepareStackTrace');
  // Unlike an assignment, Reflect.set does not throw under --frozen-intrinsics.
  Reflect.set(Error, 'stackTraceLimit', FRAMES_MAX);
  Reflect.set(Error, 'prepareStackTrace', hasMarker);
  try {
    const trace: { stack?: unknown } = {};
    Error.captureStackTrace(trace);
    return trace.stack === true;
  } finally {
    Reflect.set(Error, 'stackTraceLimit', stackTraceLimit);
    Reflect.set(Error, 'prepareStackTrace', prepareStackTrace);
  }
}

export const systemStacks: CallStacks = { runMarked, isMarked };
