/**
 * Every public call passes this gate, so that `close()` can wait for whole calls. The engine sees only requests, and
 * cannot tell whether a call has further steps.
 */
import type { FulcrumError } from '../../core/errors.js';
import { NO_STACKS, type CallStacks } from '../../ports/call-stacks.js';
import { clientIsClosed } from '../failures.js';
import { directWriteRefusal } from './direct-writes.js';

type Start<T> = () => Promise<T>;

/** The calls that a transaction's function must not make. `write` is a session's put. A commit has its own check. */
const WRITE_TITLES = new Set(
  'put create compareAndSet delete write increment update getAndDelete expire putMany deleteMany deletePrefix migrate'.split(
    ' ',
  ),
);

export class CallGate {
  /** Resolves once the gate is closed and every call has ended. */
  readonly drained: Promise<void>;
  #resolveDrained!: () => void;
  #isClosed = false;
  #runningCount = 0;
  #holdCount = 0;
  #isInCallback = false;

  constructor(readonly stacks: CallStacks = NO_STACKS) {
    this.drained = new Promise((resolve) => (this.#resolveDrained = resolve));
  }

  /** Whether the code that runs now was called by {@link callBack}. Its call cannot end while it waits for `drained`. */
  get isInCallback(): boolean {
    return this.#isInCallback;
  }

  /**
   * Runs a call, unless the gate is closed and nothing holds it open.
   *
   * @param refuse - reports the refusal. Default: the call rejects.
   */
  run<T>(title: string, start: Start<T>, refuse: (error: FulcrumError) => Promise<T> = reject): Promise<T> {
    if (this.#isClosed && this.#holdCount === 0) return refuse(clientIsClosed({ title }));
    return this.#refuseDirectWrite(title) ?? this.#track(start);
  }

  /** Runs a call that holds the gate open. After `close`, such a call is always refused. */
  runOuter<T>(title: string, start: Start<T>): Promise<T> {
    if (this.#isClosed) return reject(clientIsClosed({ title }));
    return this.#refuseDirectWrite(title) ?? this.holdOpen(start);
  }

  /**
   * Keeps admitting calls until `work` has ended. This is for work that makes public calls, itself or in the
   * application's callbacks. Unrelated calls are admitted too.
   * Work that starts after `close` holds nothing, so the wait ends.
   */
  holdOpen<T>(work: Start<T>): Promise<T> {
    if (this.#isClosed) return work();
    return this.#track(async () => {
      this.#holdCount += 1;
      try {
        return await work();
      } finally {
        this.#holdCount -= 1;
      }
    });
  }

  /** Calls a function of the application that its call awaits without a timeout. */
  callBack<T>(callback: () => T): T {
    const wasInCallback = this.#isInCallback;
    this.#isInCallback = true;
    try {
      return callback();
    } finally {
      this.#isInCallback = wasInCallback;
    }
  }

  /** Like {@link run}, for a call that settles a waiter. If `start` throws, the call rejects. */
  request<T>(
    title: string,
    start: (resolve: (result: T) => void, reject: (error: unknown) => void) => void,
  ): Promise<T> {
    return this.run(title, () => new Promise(start));
  }

  close(): void {
    this.#isClosed = true;
    if (this.#runningCount === 0) this.#resolveDrained();
  }

  #refuseDirectWrite(title: string): Promise<never> | undefined {
    const refusal = WRITE_TITLES.has(title) ? directWriteRefusal(this.stacks, title) : undefined;
    return refusal && reject(refusal);
  }

  /** Returns a new promise, so that Node still reports a rejection that the caller ignores. */
  #track<T>(start: Start<T>): Promise<T> {
    this.#runningCount += 1;
    try {
      return start().then(this.#succeed, this.#fail);
    } catch (error) {
      return reject(error).catch(this.#fail);
    }
  }

  readonly #succeed = <T>(result: T): T => {
    this.#end();
    return result;
  };

  readonly #fail = (error: unknown): never => {
    this.#end();
    throw error;
  };

  #end(): void {
    this.#runningCount -= 1;
    if (this.#isClosed && this.#runningCount === 0) this.#resolveDrained();
  }
}

async function reject(error: unknown): Promise<never> {
  throw error;
}
