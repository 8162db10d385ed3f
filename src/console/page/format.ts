/** Number formatting for display. */

export function milliseconds(value: number | undefined): string {
  if (value === undefined) return '–';
  if (value < 0.1) return `${Math.max(1, Math.round(value * 1_000))} µs`;
  if (value >= 1_000) return `${(value / 1_000).toFixed(1)} s`;
  return `${value >= 100 ? value.toFixed(0) : value >= 10 ? value.toFixed(1) : value.toFixed(2)} ms`;
}

/** Formats a fraction as a percentage. Only exactly 0 and 1 are shown as 0 % and 100 %. */
export function percent(share: number | undefined): string {
  if (share === undefined) return '–';
  if (share === 0 || share === 1) return `${share * 100} %`;
  // The error of a weighted sum must not decide how a tie is rounded.
  const exact = Number((share * 100).toPrecision(12));
  return `${Math.min(99.9, Math.max(0.1, exact)).toFixed(1)} %`;
}

export function ago(ms: number): string {
  return ms < 1_500 ? 'now' : `${duration(ms)} ago`;
}

export function duration(ms: number): string {
  const seconds = Math.max(0, Math.round(ms / 1_000));
  if (seconds < 90) return `${seconds} s`;
  if (seconds < 5_400) return `${Math.round(seconds / 60)} min`;
  return seconds < 172_800 ? `${Math.round(seconds / 3_600)} h` : `${Math.round(seconds / 86_400)} d`;
}

export function bytes(count: number): string {
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB'];
  const power = Math.min(units.length - 1, Math.floor(Math.log2(Math.max(1, count)) / 10));
  return `${Number((count / 1_024 ** power).toPrecision(3))} ${units[power]!}`;
}

export function share(part: number, total: number): number | undefined {
  return total === 0 ? undefined : part / total;
}

export function plural(count: number, word: string): string {
  return `${count} ${word}${count === 1 ? '' : 's'}`;
}
