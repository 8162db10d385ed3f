/**
 * Detects whether the current code was called or is awaited by a task passed to `runMarked`, without slowing the rest
 * of the process.
 */
export interface CallStacks {
  runMarked<T>(task: () => T | Promise<T>): Promise<T>;
  /** Whether a marked task has called the current code, or awaits it. Takes tens of microseconds. */
  isMarked(): boolean;
}

export const NO_STACKS: CallStacks = { runMarked: async (task) => task(), isMarked: () => false };
