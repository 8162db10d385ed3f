/** The state that follows asynchronous work, such as the stores of AsyncLocalStorage and the active trace span. */
export interface AsyncContext {
  /** Runs `task` now. Timers, sockets and promises that it creates inherit this context. */
  run<T>(task: () => T): T;
}

export interface AsyncContexts {
  /** The context of work that serves many callers, and so belongs to none. */
  readonly shared: AsyncContext;
  current(): AsyncContext;
}

const PASS_THROUGH_CONTEXT: AsyncContext = { run: (task) => task() };

/** For a process that keeps no state in async contexts. */
export const NO_CONTEXTS: AsyncContexts = { shared: PASS_THROUGH_CONTEXT, current: () => PASS_THROUGH_CONTEXT };
