/** Measures background load: the mean number of cores that unrelated processes have used since construction. */
import { totalCpuBusyMs } from '../../chaos/measure/machine.js';
import type { MeasuredProcess } from '../measure.js';
import { cpuMicrosOf } from '../process-cpu.js';

export class BackgroundLoad {
  readonly #processes: readonly MeasuredProcess[];
  readonly #startedMs = performance.now();
  readonly #before: number | null;

  constructor(processes: readonly MeasuredProcess[]) {
    this.#processes = processes;
    this.#before = this.#othersMs();
  }

  cores(): number | null {
    const now = this.#othersMs();
    if (now === null || this.#before === null) return null;
    return Math.max(0, (now - this.#before) / (performance.now() - this.#startedMs));
  }

  #othersMs(): number | null {
    let own = 0;
    for (const { pid } of this.#processes) {
      const micros = cpuMicrosOf(pid);
      if (micros === null) return null;
      own += micros / 1_000;
    }
    return totalCpuBusyMs() - own;
  }
}
