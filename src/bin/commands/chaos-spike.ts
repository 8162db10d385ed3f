/** `fulcrum chaos spike`: overloads a temporary cluster, and shows offered load, goodput and refusals. */
import type { Command } from 'commander';
import { runSpikeExperiment } from '../../../chaos/spike/spike-experiment.js';
import { SPIKE_DEFAULTS, type SpikeProgress } from '../../../chaos/spike/spike-load.js';
import { addJsonOption, integerParser } from '../arguments.js';
import { commandAction, example } from '../program.js';
import { EXIT, type ExitCode } from '../terminal/exit-codes.js';
import type { Output } from '../terminal/output.js';

type SpikeOptions = Readonly<Record<keyof typeof SPIKE_DEFAULTS, number>>;

const COLUMNS = ['second', 'phase', 'offered', 'goodput', 'refused', 'unknown'];
const EXIT_BY_VERDICT = { valid: EXIT.done, invalid: EXIT.notFound, undecided: EXIT.failed };

const EXIT_CODES_HELP = `
This command overrides the general exit codes:
  0  the cluster refused the excess and recovered
  1  an unknown outcome, CIRCUIT_OPEN, a failed call made over a second after the spike, or a violated guarantee
  2  usage error
  3  undecided: the offered load did not exceed the capacity, or nothing could be checked`;

export function addSpikeCommand(chaos: Command): void {
  const { multiple, seconds, clients } = SPIKE_DEFAULTS;
  addJsonOption(chaos.command('spike'))
    .description('overload a temporary cluster, and show offered load, goodput and refusals for each second')
    .option('--multiple <n>', 'offered load, as a multiple of the measured capacity', integerParser(2, 20), multiple)
    .option('--seconds <n>', 'duration of the spike', integerParser(1, 300), seconds)
    .option('--clients <n>', 'number of clients that share the load', integerParser(1, 64), clients)
    .addHelpText('after', EXIT_CODES_HELP)
    .addHelpText('after', example('chaos spike', 'chaos spike --multiple 5 --clients 32 --json'))
    .action(commandAction(chaosSpike));
}

async function chaosSpike({ multiple, seconds, clients }: SpikeOptions, output: Output): Promise<ExitCode> {
  output.note('Starting three nodes and measuring their capacity for puts …');
  const onProgress = (progress: SpikeProgress): void => {
    if (output.json) output.note(progressLine(progress));
    else output.lines(progressLine(progress));
  };
  const onWarmUp = (perSecond: number): void => output.note(`Warming up: ${Math.round(perSecond)} puts per second`);
  const result = await runSpikeExperiment({ multiple, seconds, clients, onWarmUp, onProgress });
  const times = (rate: number): string => (rate / result.capacityPerSecond).toFixed(2);
  const errors = Object.entries(result.errors).map(([code, count]) => `${code} ${count}`);
  output.result(
    { multiple, seconds, clients, ...result },
    '',
    `The spike offered ${times(result.offeredPerSecond)} times the capacity, and goodput was ${times(result.goodputPerSecond)} of it.`,
    `p99 of its successful calls: ${result.p99Ms?.toFixed(0) ?? '-'} ms. Errors: ${errors.join(', ') || 'none'}.`,
    result.verdict === 'valid'
      ? output.style.good('No outcome was unknown, the cluster recovered within one second, and all guarantees held.')
      : output.style.bad(result.problems.join('\n')),
  );
  return EXIT_BY_VERDICT[result.verdict];
}

/** Returns the table's head at first, and then the row of the latest second. */
function progressLine({ capacityPerSecond, timeline }: SpikeProgress): string {
  const row = (cells: readonly (string | number)[]): string => cells.map((cell) => String(cell).padStart(9)).join('');
  const last = timeline.at(-1);
  if (last === undefined) return `Capacity: ${Math.round(capacityPerSecond)} puts per second\n\n${row(COLUMNS)}`;
  return row([timeline.length, last.phase, last.offered, last.succeeded, last.refused, last.unknown]);
}
