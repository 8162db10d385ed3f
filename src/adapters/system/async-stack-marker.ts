/**
 * Code is part of a task only if both AsyncLocalStorage and V8's asynchronous stack trace say so. The first alone would
 * include background work that the task has started. The second alone would include another caller's work that the task
 * waits for, as at a mutex, and would cost every write some microseconds.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import type { CallStacks, TaskMark } from '../../ports/call-stacks.js';

interface Run {
  /** The name of the function that awaits the task. It is computed, so it survives minification. */
  readonly frameName: string;
  /** Undefined once the task has ended. */
  mark: TaskMark | undefined;
}

let runCount = 0;

/** One per client. */
export class AsyncStackMarker implements CallStacks {
  readonly #runs = new AsyncLocalStorage<Run>();

  runMarked<T>(mark: TaskMark, task: () => T | Promise<T>): Promise<T> {
    const run: Run = { frameName: `fulcrumTask${++runCount}`, mark };
    const { [run.frameName]: awaitTask } = {
      [run.frameName]: async (): Promise<T> => {
        try {
          return await fulcrumTask(task);
        } finally {
          run.mark = undefined;
        }
      },
    };
    return this.#runs.run(run, awaitTask!);
  }

  currentMark(): TaskMark | undefined {
    const run = this.#runs.getStore();
    return run?.mark !== undefined && isOnStack(run.frameName) ? run.mark : undefined;
  }
}

/** Bun shows no computed names, so there this frame identifies the unnamed one that follows it. */
async function fulcrumTask<T>(task: () => T | Promise<T>): Promise<T> {
  return await task();
}

function isOnStack(frameName: string): boolean {
  const { stackTraceLimit } = Error;
  const prepareStackTrace: unknown = Reflect.get(Error, 'prepareStackTrace');
  // Unlike an assignment, Reflect.set does not throw under --frozen-intrinsics.
  Reflect.set(Error, 'stackTraceLimit', Infinity);
  Reflect.set(Error, 'prepareStackTrace', (_: Error, frames: readonly NodeJS.CallSite[]) =>
    frames.some((frame, index) => {
      const name = frame.getFunctionName();
      return name === frameName || (name === '' && frames[index - 1]?.getFunctionName() === 'fulcrumTask');
    }),
  );
  try {
    const trace: { stack?: unknown } = {};
    Error.captureStackTrace(trace);
    return trace.stack === true;
  } finally {
    Reflect.set(Error, 'stackTraceLimit', stackTraceLimit);
    Reflect.set(Error, 'prepareStackTrace', prepareStackTrace);
  }
}
