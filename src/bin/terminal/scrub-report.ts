/** Formats the progress and the result of `fulcrum scrub`. */
import type { NodeScrub } from '../../client/admin/scrub.js';
import type { FulcrumError } from '../../core/errors.js';
import { FULL_RECOVERY_ADVICE, NO_SCRUB_COUNTS, type ScrubCounts } from '../../core/live/damage-stats.js';
import type { Style } from './output.js';
import { displayKey } from './terminal-text.js';
import { textTable } from './text-table.js';

const UNREPAIRED_ADVICE =
  'Start all other replicas. If they have no copy either, see "Damaged records" in docs/operations/recovery.md.';
/** The share of a scrub that the check of the files is assumed to take. */
const FILE_CHECK_FRACTION = 0.1;

/** `incomplete`: the scrub did not end, and has left no known damage. */
type Result = 'intact' | 'damaged' | 'incomplete';

interface NodeResult extends ScrubCounts {
  readonly id: string;
  readonly result: Result;
  readonly left: number;
  readonly unrepairedKeys: readonly string[];
  readonly needsRecovery: boolean;
  /** Why the scrub did not end. */
  readonly reason: string | undefined;
}

interface ScrubDocument {
  readonly result: Result;
  readonly nodes: readonly NodeResult[];
}

export function percentScrubbed(nodes: readonly NodeScrub[]): number {
  const shares = nodes.map(({ step, problem }) => {
    if (problem !== undefined) return 1;
    if (step?.phase !== 'reading') return Number(step !== undefined);
    const [files, records] = [step.files / (step.filesTotal || 1), step.records / (step.recordsTotal || 1)];
    return FILE_CHECK_FRACTION * files + (1 - FILE_CHECK_FRACTION) * records;
  });
  return Math.floor((100 * shares.reduce((sum, share) => sum + share, 0)) / nodes.length);
}

export function scrubDocument(scrubs: readonly NodeScrub[]): ScrubDocument {
  const nodes = scrubs.map(nodeResult);
  const worst = (['damaged', 'incomplete'] as const).find((bad) => nodes.some(({ result }) => result === bad));
  return { result: worst ?? 'intact', nodes };
}

function nodeResult({ id, step, problem }: NodeScrub): NodeResult {
  const unknown = { ...NO_SCRUB_COUNTS, left: 0, unrepairedKeys: [], needsRecovery: false };
  const {
    phase,
    reason,
    recordsTotal: _total,
    ...found
  } = { phase: '', reason: '', recordsTotal: 0, ...unknown, ...step };
  const isDone = phase === 'done';
  const result = found.left > 0 || found.needsRecovery ? 'damaged' : isDone ? 'intact' : 'incomplete';
  return { id, result, ...found, reason: isDone ? undefined : problem === undefined ? reason : problemText(problem) };
}

function problemText({ message, retryable }: FulcrumError): string {
  return retryable ? `it is down or does not answer. ${message}` : message;
}

export function scrubLines({ result, nodes }: ScrubDocument, style: Style): string[] {
  const paint = { intact: style.good, damaged: style.bad, incomplete: style.warning };
  const rows = nodes.map((node) => [
    node.id,
    paint[node.result](node.result),
    node.records.toLocaleString('en-US'),
    `${(node.bytes / 2 ** 20).toFixed(1)} MiB`,
    ...[node.damaged, node.repaired, node.left].map((count) => count.toLocaleString('en-US')),
  ]);
  const hadDamage = nodes.some(({ damaged, rewrittenFiles }) => damaged + rewrittenFiles > 0);
  const summary = hadDamage ? 'All damage was repaired. Check the disks that had some.' : 'No damage was found.';
  return [
    textTable(['node', 'result', 'records', 'read', 'damaged', 'repaired', 'left'], rows, style),
    ...nodes.flatMap((node) => detailsOf(node, style)),
    ...(result === 'intact' ? [summary] : []),
  ];
}

function detailsOf(node: NodeResult, style: Style): string[] {
  const { id, rewrittenFiles, left, unrepairedKeys, needsRecovery, reason } = node;
  const lines: string[] = [];
  if (rewrittenFiles > 0)
    lines.push(
      `${id}: value files that another process had deleted or replaced were written again: ${rewrittenFiles}.`,
    );
  if (needsRecovery) lines.push(style.bad(`${id} needs a full recovery: ${reason}. ${FULL_RECOVERY_ADVICE}`));
  else if (reason !== undefined) lines.push(style.warning(`${id} was not completely scrubbed: ${reason}`));
  if (left === 0) return lines;
  lines.push(style.bad(`${id}: damaged records that could not be repaired: ${left}. ${UNREPAIRED_ADVICE}`));
  lines.push(...unrepairedKeys.map((key) => `  ${displayKey(key)}`));
  if (left > unrepairedKeys.length) lines.push(`Not listed: ${left - unrepairedKeys.length}. See the node's log.`);
  return lines;
}
