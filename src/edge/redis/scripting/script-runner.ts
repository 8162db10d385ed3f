/**
 * Runs scripts one at a time in a worker thread, so that no script can block the endpoint or the node that hosts it.
 * The worker starts on first use. It is terminated and replaced when a script exceeds the time limit or crashes it.
 * Users are served round-robin, so that one user's backlog delays another user's next script by at most one script.
 */
import { Worker } from 'node:worker_threads';
import { messageOf } from '../../../core/errors.js';
import type { Clock, Timer } from '../../../ports/clock.js';
import { LimitError } from '../resp/reply.js';
import type { ScriptJob, ScriptOutcome } from './messages.js';

const TIME_LIMIT_MS = 1_000;
/** Limit of the worker's JavaScript heap. Lua has a separate, fixed memory of 64 MiB. */
const HEAP_MB = 128;

const TIMEOUT_ERROR = new LimitError(
  `ERR The script was stopped after ${TIME_LIMIT_MS} ms. Nothing was written. Do less work in one script.`,
);
const CLOSED = new LimitError('TRYAGAIN The endpoint is shutting down. The script was not run.');

interface QueuedJob {
  readonly job: ScriptJob;
  readonly resolve: (outcome: ScriptOutcome) => void;
  readonly reject: (error: LimitError) => void;
}

export class ScriptRunner {
  /** The non-empty queue of each user, in serving order. */
  readonly #queues = new Map<string | undefined, QueuedJob[]>();
  #worker: Worker | undefined;
  #timer: Timer | undefined;
  #isClosed = false;

  constructor(private readonly clock: Clock) {}

  run(job: ScriptJob): Promise<ScriptOutcome> {
    if (this.#isClosed) return Promise.reject(CLOSED);
    return new Promise((resolve, reject) => {
      const wasIdle = this.#queues.size === 0;
      const queue = this.#queues.get(job.user) ?? [];
      queue.push({ job, resolve, reject });
      this.#queues.set(job.user, queue);
      if (wasIdle) this.#runNextJob();
    });
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
    this.#discardWorker();
    for (const { reject } of [...this.#queues.values()].flat()) reject(CLOSED);
    this.#queues.clear();
  }

  /** The job that is running, or waits for the worker to start. */
  get #currentJob(): QueuedJob | undefined {
    return this.#queues.values().next().value?.[0];
  }

  #runNextJob(): void {
    const first = this.#currentJob;
    if (first === undefined) return;
    try {
      if (this.#worker === undefined) return this.#start();
      this.#worker.postMessage(first.job);
    } catch (error) {
      return this.#fail(workerFailureError(error));
    }
    // Handle pending messages before reporting a timeout: if this thread was busy, the worker's result may already be
    // queued.
    this.#timer = this.clock.setTimer(TIME_LIMIT_MS, () =>
      this.clock.defer(() => {
        if (this.#currentJob === first) this.#fail(TIMEOUT_ERROR);
      }),
    );
  }

  #start(): void {
    const worker = new Worker(new URL('../script-worker.js', import.meta.url), {
      execArgv: [],
      resourceLimits: { maxOldGenerationSizeMb: HEAP_MB },
    });
    this.#worker = worker;
    worker.on('message', (message: ScriptOutcome | 'ready') => {
      if (this.#worker !== worker) return;
      if (message === 'ready') return this.#runNextJob();
      if (message.isFatal === true) this.#discardWorker();
      this.#finish(({ resolve }) => resolve(message));
    });
    const lost = (error: unknown): void => {
      if (this.#worker === worker) this.#fail(workerFailureError(error));
    };
    worker.on('error', lost);
    worker.on('exit', (code) => lost(`exit code ${code}`));
  }

  #fail(error: LimitError): void {
    this.#discardWorker();
    this.#finish(({ reject }) => reject(error));
  }

  #finish(settle: (waiting: QueuedJob) => void): void {
    this.#timer?.cancel();
    const [served] = this.#queues;
    if (served === undefined) return;
    const [user, queue] = served;
    settle(queue.shift()!);
    this.#queues.delete(user);
    if (queue.length > 0) this.#queues.set(user, queue);
    this.#runNextJob();
  }

  #discardWorker(): void {
    void this.#worker?.terminate();
    this.#worker = undefined;
  }
}

function workerFailureError(error: unknown): LimitError {
  return new LimitError(`ERR The script worker failed (${messageOf(error)}). Nothing was written.`);
}
