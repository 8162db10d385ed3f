import type { Command } from 'commander';
import { toJson } from '../../core/values/json-value.js';
import type { ConflictLedger, ReportedConflict, ReportedSide } from '../../index.js';
import { addConnectionOptions, integerParser, type NodesOptions } from '../arguments.js';
import { withAdmin } from '../cluster/with-connection.js';
import { example, commandAction } from '../program.js';
import type { Output } from '../terminal/output.js';
import { displayKey, truncateLine } from '../terminal/terminal-text.js';
import { textTable } from '../terminal/text-table.js';

interface ConflictsOptions extends NodesOptions {
  readonly limit?: number | undefined;
}

const SHOWN_CHARACTERS = 32;

const HELP_DETAILS = `
Under a PA policy, both sides of a partition accept writes. After the partition,
the write with the highest ballot wins. Discarded writes that were acknowledged
are listed for 7 days, with values of up to 4 KiB.
  certain    the winning write had not seen the discarded one
  possible   unknown, for example because the key was written many times since`;

export function setup(command: Command): void {
  addConnectionOptions(command)
    .option('--limit <number>', 'maximum number of conflicts to list (default: 1000)', integerParser(1, 1_000_000))
    .addHelpText('after', HELP_DETAILS)
    .addHelpText('after', example('conflicts', 'conflicts --json | jq .conflicts[].key'))
    .action(commandAction(listConflicts));
}

async function listConflicts(options: ConflictsOptions, output: Output): Promise<void> {
  const ledger = await withAdmin(options, (admin) => admin.conflicts({ limit: options.limit }));
  const { conflicts, more, missing } = ledger;
  if (missing.length > 0 && !output.json)
    output.note(output.noteStyle.warning(`${missing.join(', ')} did not answer, so the list may be incomplete.`));
  output.result({ conflicts: conflicts.map(conflictToJson), more, missing }, ...linesOf(ledger, output));
}

function linesOf({ conflicts, more }: ConflictLedger, { style }: Output): string[] {
  if (conflicts.length === 0) return ['No acknowledged write was discarded in the last 7 days.'];
  const rows = conflicts.map((conflict) => [
    truncateLine(displayKey(conflict.key), SHOWN_CHARACTERS),
    describeWrittenValue(conflict.discarded),
    describeWrittenValue(conflict.winner),
    conflict.certain ? style.bad('certain') : 'possible',
    conflict.heldBy.join(', '),
    new Date(conflict.seenAtMs).toISOString(),
  ]);
  const table = textTable(['key', 'lost', 'kept', 'certainty', 'held by', 'seen'], rows, style);
  return more ? [table, 'There are more conflicts. Raise --limit to list them.'] : [table];
}

/** Converts a conflict for `--json`. Values that were too large to retain are omitted. */
function conflictToJson({ discarded, winner, seenAtMs, ...rest }: ReportedConflict): object {
  const seenAt = new Date(seenAtMs).toISOString();
  return { ...rest, seenAt, discarded: conflictingWriteToJson(discarded), winner: conflictingWriteToJson(winner) };
}

function conflictingWriteToJson({ value, writtenAtMs, ...rest }: ReportedSide): object {
  const kept = value === undefined ? {} : { value: toJson(value) };
  return { ...rest, ...kept, writtenAt: new Date(writtenAtMs).toISOString() };
}

function describeWrittenValue({ value, deleted, valueBytes }: ReportedSide): string {
  if (deleted) return '(deleted)';
  return value === undefined ? `(${valueBytes} bytes)` : truncateLine(JSON.stringify(toJson(value)), SHOWN_CHARACTERS);
}
