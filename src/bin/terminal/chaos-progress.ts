/** Shows the progress of a chaos run: a bar with live rates on a terminal, otherwise one line per event. */
import cliProgress from 'cli-progress';
import type { HistoryEvent } from '../../../chaos/history.js';
import { LiveRates, type Rates } from '../../../chaos/run/live-rates.js';
import type { RunPhase, RunWatcher } from '../../../chaos/run/run-scenario.js';
import type { Span } from '../../../chaos/run/step-player.js';
import type { Output } from './output.js';
import { printable } from './printable.js';

const BAR_PERIOD_MS = 500;
const LINE_PERIOD_MS = 5_000;

const PHASE_LINES: Readonly<Record<Exclude<RunPhase, 'running'>, string>> = {
  starting: 'starting the cluster',
  healing: 'healing',
  converging: 'waiting for the replicas to converge',
  checking: 'checking the history for consistency violations',
};

export class ChaosProgress implements RunWatcher {
  readonly #faults = new Set<string>();
  #bar: cliProgress.SingleBar | undefined;
  #timer: NodeJS.Timeout | undefined;
  #startedAtMs = 0;

  constructor(
    private readonly output: Output,
    private readonly seconds: number,
  ) {}

  phase(phase: RunPhase, history: readonly HistoryEvent[]): void {
    this.stop();
    if (phase === 'running') this.#run(new LiveRates(history));
    else this.output.note(this.output.noteStyle.dim(`  ${PHASE_LINES[phase]} …`));
  }

  span({ title, problem, effect }: Span, what: 'begins' | 'confirmed' | 'ends'): void {
    if (what === 'begins') this.#faults.add(title);
    if (what === 'ends') this.#faults.delete(title);
    if (this.#bar !== undefined) return;
    const { warning, dim } = this.output.noteStyle;
    const text = (what === 'confirmed' ? dim('took effect') : what) + (effect === undefined ? '' : `: ${effect}`);
    this.output.note(
      `  ${this.#formatElapsed()}  ${title} ${text}${problem === undefined ? '' : ` ${warning(problem)}`}`,
    );
  }

  stop(): void {
    clearInterval(this.#timer);
    this.#bar?.stop();
    this.#bar = undefined;
  }

  #run(rates: LiveRates): void {
    this.#startedAtMs = performance.now();
    if (!process.stderr.isTTY) {
      this.#timer = setInterval(
        () => this.output.note(`  ${this.#formatElapsed()}  ${ratesText(rates.take())}`),
        LINE_PERIOD_MS,
      );
      return;
    }
    const format = '  {bar} {clock} of {seconds} s  {rates}  {faults}';
    const bar = new cliProgress.SingleBar(
      { format, stream: process.stderr, hideCursor: true, clearOnComplete: true, barsize: 24, linewrap: null },
      cliProgress.Presets.shades_classic,
    );
    const payload = () => ({
      clock: this.#formatElapsed(),
      seconds: this.seconds,
      rates: ratesText(rates.take()),
      faults: printable(this.output.noteStyle.bad([...this.#faults].join(', '))),
    });
    bar.start(this.seconds, 0, payload());
    this.#bar = bar;
    this.#timer = setInterval(() => bar.update(Math.min(this.#elapsedS(), this.seconds), payload()), BAR_PERIOD_MS);
  }

  #elapsedS(): number {
    return (performance.now() - this.#startedAtMs) / 1_000;
  }

  #formatElapsed(): string {
    return this.#startedAtMs === 0 ? '' : this.#elapsedS().toFixed(1).padStart(5);
  }
}

function ratesText({ callsPerSecond, failed, p50Ms, p99Ms }: Rates): string {
  const rate = `${Math.round(callsPerSecond)} calls/s`;
  return `${rate}, ${(failed * 100).toFixed(1)} % failed, p50 ${p50Ms.toFixed(1)} ms, p99 ${p99Ms.toFixed(0)} ms`;
}
