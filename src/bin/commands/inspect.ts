import type { Command } from 'commander';
import { AdminPool } from '../../adapters/grpc/admin/admin-pool.js';
import { inspectKey } from '../../adapters/grpc/admin/inspect-key.js';
import { toJson } from '../../core/values/json-value.js';
import type { ReplicaComparison } from '../../core/live/replica-comparison.js';
import { addConnectionOptions, type NodesOptions } from '../arguments.js';
import { locateObservedNodes } from '../cluster/observed-nodes.js';
import { example, commandAction } from '../program.js';
import { EXIT, type ExitCode } from '../terminal/exit-codes.js';
import type { Output, Style } from '../terminal/output.js';
import { truncateLine } from '../terminal/terminal-text.js';
import { textTable } from '../terminal/text-table.js';

type Replica = ReplicaComparison['replicas'][number];

const VALUE_COLUMN_WIDTH = 48;

export function setup(command: Command): void {
  addConnectionOptions(command.argument('<key>'))
    .addHelpText('after', example('inspect greeting', 'inspect greeting --json'))
    .addHelpText('after', '\nInspecting a key does not repair its replicas. Only --json prints long values in full.')
    .action(commandAction(inspect));
}

async function inspect(key: string, options: NodesOptions, output: Output): Promise<ExitCode> {
  const { seeds, credentials } = await locateObservedNodes(options);
  const pool = new AdminPool(credentials);
  const { verdict, summary, replicas } = await inspectKey(pool, seeds, key).finally(() => pool.close());
  const rows = replicas.map((replica) => rowOf(replica, output.style));
  output.result(
    { key, verdict, replicas: replicas.map(replicaToJson) },
    textTable(['replica', 'state', 'value', 'version', 'expires'], rows, output.style),
    '',
    summary,
    ...replicas.flatMap(({ node, lock }) => (lock ? `The copy on ${node} is locked by a transaction (${lock}).` : [])),
    ...replicas.flatMap(({ problem }) => problem ?? []),
  );
  const isMissing = verdict === 'converged' && replicas.every(({ copy }) => copy?.content !== 'value');
  return isMissing ? EXIT.notFound : EXIT.done;
}

function replicaToJson({ copy, ...replica }: Replica): object {
  if (copy == null) return { ...replica, content: copy === null ? 'absent' : 'unknown' };
  const { content, version, value, valueBytes, expiresAtMs } = copy;
  return {
    ...replica,
    content,
    ...(content === 'value' && { value: toJson(value), valueBytes }),
    version,
    expiresAtMs,
  };
}

function rowOf({ node, isLearner, state, copy }: Replica, style: Style): string[] {
  const paint = { newest: style.good, behind: style.warning, unknown: style.bad }[state];
  const time = (ms: number | undefined): string => (ms === undefined ? '-' : new Date(ms).toISOString());
  return [
    isLearner ? `${node} (joining)` : node,
    paint(state),
    valueText(copy),
    copy?.version ?? '-',
    time(copy?.expiresAtMs),
  ];
}

function valueText(copy: Replica['copy']): string {
  if (copy === undefined) return '-';
  if (copy?.content !== 'value') return `(${copy?.content ?? 'absent'})`;
  return truncateLine(JSON.stringify(toJson(copy.value)), VALUE_COLUMN_WIDTH);
}
