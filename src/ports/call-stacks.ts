/** Notes on one run of a task, shared with the code that the task calls or awaits. */
export interface TaskMark {
  refusal?: Error;
}

/** Detects whether the current code is part of a task passed to `runMarked`, without slowing the rest of the process. */
export interface CallStacks {
  runMarked<T>(mark: TaskMark, task: () => T | Promise<T>): Promise<T>;
  /** Returns the mark of the running task that has started the current code, and that also calls or awaits it. */
  currentMark(): TaskMark | undefined;
}

export const NO_STACKS: CallStacks = { runMarked: async (_, task) => task(), currentMark: () => undefined };
