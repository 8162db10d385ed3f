import type { Command } from 'commander';
import { check, renderVerdicts, type CheckResult, type Outcome } from '../../../chaos/check.js';
import { timelineHtml, timelineText } from '../../../chaos/report/timeline.js';
import { writeUserFile } from '../../adapters/disk/user-files.js';
import { FulcrumError, invalidArgument, messageOf } from '../../core/errors.js';
import { addJsonOption, integerParser } from '../arguments.js';
import { readHistoryFile } from '../history-file.js';
import { example, commandAction } from '../program.js';
import { EXIT, type ExitCode } from '../terminal/exit-codes.js';
import type { Output } from '../terminal/output.js';

interface CheckOptions {
  readonly replicas?: number | undefined;
  readonly budget?: number | undefined;
  readonly html?: string | undefined;
}

/** The largest replication factor that `--replicas` accepts. */
const REPLICAS_MAX = 9;

const EXIT_CODES_OF_CHECK = `
This command overrides the general exit codes:
  0  the history passed every checker
  1  a checker found a violation
  2  the history could not be read, or the HTML page could not be written
  3  undecided: nothing could be checked, or the search budget ran out`;

const EXIT_CODE_BY_VERDICT: Readonly<Record<Outcome, ExitCode>> = {
  valid: EXIT.done,
  invalid: EXIT.notFound,
  undecided: EXIT.failed,
};

export function setup(command: Command): void {
  addJsonOption(
    command.argument(
      '<file>',
      'file of recorded operations (NDJSON or a Jepsen register log), or "-" for standard input',
    ),
  )
    .option(
      '--replicas <n>',
      'replicas per key, used to verify the acknowledgement counts that responses report',
      integerParser(1, REPLICAS_MAX),
    )
    .option(
      '--budget <n>',
      'maximum states to search per key or group of keys before reporting "undecided"',
      integerParser(1, Number.MAX_SAFE_INTEGER),
    )
    .option('--html <file>', 'write the timeline of the first counterexample as an HTML page')
    .addHelpText('after', EXIT_CODES_OF_CHECK)
    .addHelpText('after', example('check history.ndjson --replicas 3', 'check etcd_000.log --html counterexample.html'))
    .action(commandAction(checkFile));
}

/**
 * Checks a file of recorded operations for consistency violations. Unexpected errors become INVALID_ARGUMENT (exit code
 * 2), so that they cannot be mistaken for a result of the check.
 */
async function checkFile(file: string, options: CheckOptions, output: Output): Promise<ExitCode> {
  try {
    return await checkAndReport(file, options, output);
  } catch (cause) {
    if (cause instanceof FulcrumError) throw cause;
    throw invalidArgument(`${file} cannot be checked: ${messageOf(cause)}`, cause);
  }
}

async function checkAndReport(file: string, options: CheckOptions, output: Output): Promise<ExitCode> {
  const { replicas, budget, html } = options;
  const events = await readHistoryFile(file);
  const result = check(events, { replicas, budget });
  const counterexample = firstCounterexample(result);
  output.result(
    result,
    renderVerdicts(result).trimEnd(),
    ...(counterexample === undefined ? [] : ['', timelineText(counterexample).trimEnd()]),
  );
  if (html !== undefined) {
    if (counterexample === undefined) output.note(`There is no counterexample to draw, so ${html} was not written.`);
    else await writeUserFile(html, timelineHtml(counterexample));
  }
  return EXIT_CODE_BY_VERDICT[result.verdict];
}

function firstCounterexample({ verdicts }: CheckResult) {
  return verdicts.flatMap(({ violations }) => violations).find(({ counterexample }) => counterexample)?.counterexample;
}
