/** Shows a progress bar on a terminal, and otherwise prints one line per measurement. */
import cliProgress from 'cli-progress';
import type { Measurement } from '../measure.js';

/** Receives an event when each measurement starts and ends. */
export interface ProgressListener {
  begins(title: string): void;
  ended(title: string, measured: Measurement): void;
}

export class Progress implements ProgressListener {
  readonly #bar: cliProgress.SingleBar | undefined;
  readonly #total: number;
  #done = 0;

  constructor(total: number) {
    this.#total = total;
    if (!process.stderr.isTTY) return;
    this.#bar = new cliProgress.SingleBar(
      { format: '{bar} {value}/{total}  {title}', stream: process.stderr, hideCursor: true, clearOnComplete: true },
      cliProgress.Presets.shades_classic,
    );
    this.#bar.start(total, 0, { title: 'starting' });
  }

  begins(title: string): void {
    this.#bar?.update(this.#done, { title });
  }

  ended(title: string, { opsPerSecond }: Pick<Measurement, 'opsPerSecond'>): void {
    this.#done += 1;
    if (this.#bar !== undefined) this.#bar.update(this.#done, { title });
    else process.stderr.write(`${this.#done}/${this.#total} ${title}: ${Math.round(opsPerSecond)} ops/s\n`);
  }

  stop(): void {
    this.#bar?.stop();
  }
}
