/** Follows a running application-process.ts. */
import assert from 'node:assert/strict';
import type { ChildProcessWithoutNullStreams } from 'node:child_process';
import { createInterface } from 'node:readline';
import { until } from '../../until.js';

const ROUNDS_PER_STEP = 5;

export class Load {
  /** The number of rounds whose writes were acknowledged. */
  rounds = 0;
  #errors = '';
  #hasEnded = false;

  constructor(private readonly child: ChildProcessWithoutNullStreams) {
    createInterface(child.stdout).on('line', (line) => (this.rounds = Number(line)));
    child.stderr.on('data', (chunk: Buffer) => (this.#errors += chunk.toString()));
    child.once('close', () => (this.#hasEnded = true));
  }

  /** Waits for some more rounds. Rejects if a call has failed. */
  async progress(): Promise<void> {
    const goal = this.rounds + ROUNDS_PER_STEP;
    await until(() => this.#hasEnded || this.rounds >= goal);
    assert.ok(!this.#hasEnded, `The application failed:\n${this.#errors}`);
  }

  async stop(): Promise<void> {
    this.child.stdin.end();
    await until(() => this.#hasEnded);
    assert.equal(this.child.exitCode, 0, `The application failed:\n${this.#errors}`);
  }
}
