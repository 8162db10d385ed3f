/** Runs shell command lines as a user's terminal does. */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { until } from '../../until.js';

/** A command line in its own process group, so that Ctrl-C reaches all of its processes and no others. */
export class Job {
  /** Standard output and standard error, interleaved. */
  output = '';
  /** Resolves with the exit code, or with the signal that ended the command. */
  readonly ended: Promise<number | string>;
  readonly #child: ChildProcess;
  #hasEnded = false;

  constructor(
    readonly line: string,
    { folder, env }: Terminal,
  ) {
    this.#child = spawn('sh', ['-c', line], { cwd: folder, env, detached: true, stdio: ['ignore', 'pipe', 'pipe'] });
    for (const stream of [this.#child.stdout!, this.#child.stderr!])
      stream.setEncoding('utf8').on('data', (text: string) => (this.output += text));
    this.ended = once(this.#child, 'close').then(([code, signal]) => {
      this.#hasEnded = true;
      return (code ?? signal) as number | string;
    });
  }

  /** Waits for the output to match. Rejects if the command ends. */
  async prints(pattern: RegExp): Promise<RegExpExecArray> {
    await until(() => this.#hasEnded || pattern.test(this.output)).catch((cause: unknown) => {
      throw new Error(`${this.line} never printed ${String(pattern)}:\n${this.output}`, { cause });
    });
    if (this.#hasEnded) throw await this.failure();
    return pattern.exec(this.output)!;
  }

  /** Presses Ctrl-C, unless the command has ended. */
  interrupt(): Promise<number | string> {
    try {
      if (!this.#hasEnded) process.kill(-this.#child.pid!, 'SIGINT');
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
    }
    return this.ended;
  }

  async failure(): Promise<Error> {
    return new Error(`${this.line} ended with ${await this.ended}:\n${this.output}`);
  }
}

export class Terminal {
  readonly #jobs: Job[] = [];

  constructor(
    readonly folder: string,
    public env: NodeJS.ProcessEnv,
  ) {}

  /** Starts a command that runs until Ctrl-C. */
  start(line: string): Job {
    return this.#spawn(`exec ${line}`);
  }

  /** Returns a command line's output. Rejects unless it exits with 0. */
  async run(line: string): Promise<string> {
    const job = this.#spawn(line);
    if ((await job.ended) !== 0) throw await job.failure();
    return job.output;
  }

  /** Runs a command line, and keeps the variables that it exports for later commands. */
  async source(line: string): Promise<void> {
    this.env = JSON.parse(await this.run(`${line} && node -p 'JSON.stringify(process.env)'`)) as NodeJS.ProcessEnv;
  }

  /** Presses Ctrl-C in every running command. */
  async interrupt(): Promise<void> {
    await Promise.all(this.#jobs.splice(0).map((job) => job.interrupt()));
  }

  #spawn(line: string): Job {
    const job = new Job(line, this);
    this.#jobs.push(job);
    return job;
  }
}
