/** Number formatting for benchmark reports. */
import type { MachineFacts } from '../../chaos/measure/machine.js';

export function machineLine({ cores, cpu, memoryBytes, platform, node, loadAverage, syncMs }: MachineFacts): string {
  const memory = `${(memoryBytes / 2 ** 30).toFixed(1)} GiB`;
  return (
    `Machine: ${cores} cores (${cpu}), ${memory}, ${platform}, Node ${node}, load average ${loadAverage.toFixed(1)} at the start; ` +
    `a synced write of 4 KiB takes ${milliseconds(syncMs)} ms.`
  );
}

export function errorCounts(errors: Readonly<Record<string, number>>): string[] {
  return Object.entries(errors).map(([code, count]) => `${code} ${count}`);
}

export function thousands(value: number): string {
  return Math.round(value).toLocaleString('en-US');
}

export function milliseconds(value: number): string {
  return value < 10 ? value.toFixed(2) : value.toFixed(value < 100 ? 1 : 0);
}

export function micros(value: number | null): string {
  return value === null ? '-' : value.toFixed(value < 10 ? 1 : 0);
}

export function share(value: number | null): string {
  return value === null ? '-' : value.toFixed(2);
}
