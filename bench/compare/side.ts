/** The parent's handle to the child process (side-program.ts) that runs one compared system. */
import { fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import type { Measurement, MeasuredProcess, MeasurePlan } from '../measure.js';
import type { ComparedName } from '../load/compared-workloads.js';
import type { OpenLoopStep } from '../../chaos/measure/open-loop.js';

const PROGRAM = fileURLToPath(new URL('./side-program.js', import.meta.url));

export interface SideOptions {
  /** Name of a third-party store and its client. Omit it to run Fulcrum. */
  readonly peer?: string;
  /** The checkout of the project whose nodes and client are used. */
  readonly checkout: string;
  readonly keys: number;
  readonly seed: number;
  /** Whether to restart the servers after the keys are written. */
  readonly restart?: boolean;
  /** V8 flags for the client's process. The servers do not get them. */
  readonly v8Flags?: readonly string[];
}

export type MeasureRequest = ClosedLoopRequest | CountedRequest | OpenLoopStep;

/** A closed loop that ends after `count` calls. */
interface CountedRequest extends Pick<ClosedLoopRequest, 'call' | 'concurrency'> {
  readonly count: number;
}

interface ClosedLoopRequest extends Pick<MeasurePlan, 'concurrency' | 'warmupMs' | 'measureMs'> {
  readonly call: ComparedName;
}

/** A running store with its load generator. */
export interface LoadDriver {
  /** The client, followed by the servers. */
  readonly processes: readonly MeasuredProcess[];
  measure(request: MeasureRequest): Promise<Measurement>;
}

export interface WorkerMessage {
  /** The client and server processes, sent once the store is ready. */
  readonly processes?: readonly MeasuredProcess[];
  readonly measured?: Measurement;
  readonly failed?: string;
}

export class Side implements AsyncDisposable {
  readonly #child: ChildProcess;
  readonly #ended: Promise<unknown>;
  #processes: readonly MeasuredProcess[] = [];

  private constructor(options: SideOptions) {
    this.#child = fork(PROGRAM, [JSON.stringify(options)], {
      execArgv: [...process.execArgv, ...(options.v8Flags ?? [])],
      stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
    });
    this.#ended = once(this.#child, 'exit');
  }

  /** Starts the store in a child process. Resolves once all benchmark keys are preloaded. */
  static async start(options: SideOptions): Promise<Side> {
    const side = new Side(options);
    try {
      side.#processes = (await side.#answer()).processes!;
      return side;
    } catch (error) {
      await side[Symbol.asyncDispose]();
      throw error;
    }
  }

  get processes(): readonly MeasuredProcess[] {
    return this.#processes;
  }

  async measure(request: MeasureRequest): Promise<Measurement> {
    const answered = this.#answer();
    this.#child.send(request);
    return (await answered).measured!;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#child.connected) this.#child.disconnect();
    await this.#ended;
  }

  async #answer(): Promise<WorkerMessage> {
    const ended = this.#ended.then(() => [{ failed: "the benchmark's client process exited unexpectedly" }]);
    const [answer] = (await Promise.race([once(this.#child, 'message'), ended])) as [WorkerMessage];
    if (answer.failed !== undefined) throw new Error(answer.failed);
    return answer;
  }
}
