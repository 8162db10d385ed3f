import cliProgress from 'cli-progress';
import { printable } from './printable.js';

/** A progress bar on standard error. It is silent if standard error is not a terminal. */
export interface Progress {
  /** Sets the amount completed so far. */
  update(done: number): void;
  stop(): void;
}

const SILENT: Progress = { update: () => undefined, stop: () => undefined };

/** Without progress the estimate is the text INF or NULL, which the library's formatter would cut to two letters. */
const formatTime: cliProgress.TimeFormatter = (seconds, options, roundTo) =>
  Number.isFinite(seconds) ? cliProgress.Format.TimeFormat(seconds, options, roundTo) : '?';

/** Starts a progress bar, or a counter if `total` is unknown. Amounts are divided by `scale` and shown in `unit`. */
export function startProgress(title: string, total: number | undefined, unit: string, scale = 1): Progress {
  if (!process.stderr.isTTY) return SILENT;
  const max = total ?? Number.MAX_SAFE_INTEGER;
  const format =
    total === undefined
      ? `${title}  {shown} ${unit}`
      : `${title} {bar} {percentage}%  {shown} of {shownTotal} ${unit}  {eta_formatted} left`;
  const bar = new cliProgress.SingleBar(
    {
      format: printable(format),
      stream: process.stderr,
      hideCursor: true,
      clearOnComplete: true,
      etaBuffer: 50,
      formatTime,
    },
    cliProgress.Presets.shades_classic,
  );
  const shown = (amount: number): string => (scale === 1 ? String(amount) : (amount / scale).toFixed(1));
  bar.start(max, 0, { shown: shown(0), shownTotal: shown(max) });
  return {
    update: (done) => bar.update(Math.min(done, max), { shown: shown(done) }),
    stop: () => bar.stop(),
  };
}

/** The duration and throughput of a bulk command. */
interface Rate {
  readonly seconds: number;
  readonly perSecond: number;
}

/** Returns the elapsed time and rate of `count` items. `since` is a `performance.now()` timestamp. */
export function rateOf(count: number, since: number): Rate {
  const seconds = (performance.now() - since) / 1_000;
  return { seconds: Number(seconds.toFixed(3)), perSecond: Math.round(count / Math.max(seconds, 0.001)) };
}

export function describeRate(count: number, { seconds, perSecond }: Rate): string {
  return `${count.toLocaleString('en-US')} in ${seconds.toFixed(1)} s, ${perSecond.toLocaleString('en-US')} per second`;
}
