import type { Command } from 'commander';
import type { NodeScrub } from '../../index.js';
import { addConnectionOptions, type NodesOptions } from '../arguments.js';
import { withAdmin } from '../cluster/with-connection.js';
import { example, commandAction } from '../program.js';
import { EXIT, type ExitCode } from '../terminal/exit-codes.js';
import type { Output } from '../terminal/output.js';
import { startProgress } from '../terminal/progress.js';
import { percentScrubbed, scrubDocument, scrubLines } from '../terminal/scrub-report.js';

/** How often progress is printed if standard error is not a terminal. */
const PROGRESS_PERIOD_MS = 10_000;

const HELP_DETAILS = `
Each node checks its files, reads all its records at full speed, and replaces
damaged ones with copies from other replicas. It keeps serving requests, and
continues if you press Ctrl-C. Nodes also scrub slowly by themselves every week.

This command overrides the general exit codes:
  0  every selected node was scrubbed, and no damage is left
  1  damage is left
  3  no damage is known, but a node could not be scrubbed`;

export function setup(command: Command): void {
  addConnectionOptions(command.argument('[nodes...]', 'node IDs, such as n2 (default: all nodes)'))
    .addHelpText('after', HELP_DETAILS)
    .addHelpText('after', example('scrub', 'scrub n2', 'scrub --json | jq .nodes[].unrepairedKeys'))
    .action(commandAction(scrub));
}

async function scrub(ids: readonly string[], options: NodesOptions, output: Output): Promise<ExitCode> {
  const progress = startProgress('scrub', 100, '%');
  let notedMs = performance.now();
  const onProgress = (nodes: readonly NodeScrub[]): void => {
    progress.update(percentScrubbed(nodes));
    if (process.stderr.isTTY || performance.now() < notedMs + PROGRESS_PERIOD_MS) return;
    notedMs = performance.now();
    output.note(`Scrubbed ${percentScrubbed(nodes)} %`);
  };
  const nodes = await withAdmin(options, (admin) =>
    admin.scrub({ nodes: ids.length === 0 ? undefined : ids, onProgress }),
  ).finally(() => progress.stop());
  const document = scrubDocument(nodes);
  output.result(document, ...scrubLines(document, output.style));
  return { intact: EXIT.done, damaged: EXIT.notFound, incomplete: EXIT.failed }[document.result];
}
