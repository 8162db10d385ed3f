import type { Command } from 'commander';
import { toJson } from '../../core/json-value.js';
import type { ConflictLedger, ReportedConflict, ReportedSide } from '../../index.js';
import { addNodes, wholeNumber, type NodesOptions } from '../arguments.js';
import { withAdmin } from '../cluster/connected.js';
import { example, perform } from '../program.js';
import type { Output } from '../terminal/output.js';
import { fitted } from '../terminal/terminal-text.js';
import { textTable } from '../terminal/text-table.js';

interface ConflictsOptions extends NodesOptions {
  readonly limit?: number | undefined;
}

const SHOWN_CHARACTERS = 32;

const WHAT = `
Under PA both sides of a partition take writes. When they meet again the highest ballot wins; what was acknowledged and
lost is kept here for 7 days, values up to 4 KiB each. "certain": the winner did not know the lost write; "possible":
nothing tells, as for a write whose key has been written many times since.`;

export function setup(command: Command): void {
  addNodes(command)
    .option('--limit <number>', 'conflicts at most (default: 1000)', wholeNumber(1, 1_000_000))
    .addHelpText('after', WHAT)
    .addHelpText('after', example('conflicts', 'conflicts --json | jq .conflicts[].key'))
    .action(perform(listConflicts));
}

async function listConflicts(options: ConflictsOptions, output: Output): Promise<void> {
  const ledger = await withAdmin(options, (admin) => admin.conflicts({ limit: options.limit }));
  const { conflicts, more, missing } = ledger;
  if (missing.length > 0 && !output.json)
    output.note(output.noteStyle.warning(`${missing.join(', ')} did not answer: what only they saw is missing.`));
  output.result({ conflicts: conflicts.map(documentOf), more, missing }, ...linesOf(ledger, output));
}

function linesOf({ conflicts, more }: ConflictLedger, { style }: Output): string[] {
  if (conflicts.length === 0) return ['No acknowledged write was discarded in the last 7 days.'];
  const rows = conflicts.map((conflict) => [
    fitted(conflict.key, SHOWN_CHARACTERS),
    describeSide(conflict.discarded),
    describeSide(conflict.winner),
    conflict.certain ? style.bad('certain') : 'possible',
    conflict.heldBy.join(', '),
    new Date(conflict.seenAtMs).toISOString(),
  ]);
  const table = textTable(['key', 'lost', 'kept', 'lost unseen', 'held by', 'seen'], rows, style);
  return more ? [table, 'There are more: --limit says how many are listed.'] : [table];
}

/** A value that was too long to be kept whole is absent. */
function documentOf({ discarded, winner, seenAtMs, ...rest }: ReportedConflict): object {
  const seenAt = new Date(seenAtMs).toISOString();
  return { ...rest, seenAt, discarded: sideDocument(discarded), winner: sideDocument(winner) };
}

function sideDocument({ value, writtenAtMs, ...rest }: ReportedSide): object {
  const kept = value === undefined ? {} : { value: toJson(value) };
  return { ...rest, ...kept, writtenAt: new Date(writtenAtMs).toISOString() };
}

function describeSide({ value, deleted, valueBytes }: ReportedSide): string {
  if (deleted) return '(deleted)';
  return value === undefined ? `(${valueBytes} bytes)` : fitted(JSON.stringify(toJson(value)), SHOWN_CHARACTERS);
}
