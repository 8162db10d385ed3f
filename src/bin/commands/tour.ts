/** `fulcrum tour`: shows one pattern, or the console's guided tour, in the terminal on a temporary cluster. */
import { Argument, type Command } from 'commander';
import { startChaosCluster, type ChaosCluster } from '../../../chaos/chaos-cluster.js';
import { readClusterFile } from '../../adapters/cluster-file/cluster-file.js';
import type { TourFact, TourState, TourCluster } from '../../console/tour/step-types.js';
import { TOUR_STEPS } from '../../console/tour/steps.js';
import { retryableRefusal } from '../../core/errors.js';
import { unreachedText } from '../../core/live/policy-agreement.js';
import { addJsonOption } from '../arguments.js';
import { createAdminOperations } from '../console/admin-operations.js';
import { createPinnedClient } from '../console/single-node-client.js';
import { example, commandAction } from '../program.js';
import type { Output } from '../terminal/output.js';
import type { Pattern } from '../tour/pattern.js';
import { PATTERNS } from '../tour/patterns.js';

const WIDTH = 88;

export function setup(command: Command): void {
  const argument = new Argument('[pattern]', 'show one pattern instead of the six steps on consistency');
  addJsonOption(command.addArgument(argument.choices(PATTERNS.map(({ name }) => name))))
    .addHelpText('after', example('tour', 'tour circuit-breaker', 'tour pagination --json'))
    .action(
      commandAction((name: string | undefined, _options: object, output: Output) => {
        const pattern = PATTERNS.find((one) => one.name === name);
        return pattern === undefined ? tour(output) : showPattern(pattern, output);
      }),
    );
}

async function showPattern(pattern: Pattern, output: Output): Promise<void> {
  const { name, title, lead, manual } = pattern;
  const { bold } = output.style;
  output.lines(bold(title), ...wrapText(lead, '  '), '');
  output.note(output.noteStyle.dim('Starting a temporary cluster …'));
  const steps = [];
  for await (const step of pattern.run()) {
    output.lines('', bold(step.title), ...step.facts.map((one) => bullet(one, output)));
    steps.push({ step: steps.length + 1, ...step });
  }
  output.result({ pattern: name, steps, manual }, '', `How to use it: ${bold(manual)}`);
}

/** Runs the tour and always stops the cluster afterwards. Throws if a step fails. */
async function tour(output: Output): Promise<void> {
  output.note('Starting a cluster of three nodes, connected through fault injection proxies …');
  await using cluster = await startChaosCluster({ nodes: 3 });
  const stage = await createTourCluster(cluster);
  const state: TourState = {};
  const performed = [];
  try {
    for (const [index, step] of TOUR_STEPS.entries()) {
      output.lines('', output.style.bold(`${index + 1}  ${step.title}`), ...wrapText(step.lead), '');
      const facts = await step.perform(stage, state);
      output.lines(...facts.map((one) => bullet(one, output)));
      performed.push({ step: index + 1, title: step.title, facts });
    }
  } finally {
    await stage.close();
  }
  output.result({ steps: performed }, '', `  See it live, on your own cluster:  ${output.style.bold('npm start')}`);
}

async function createTourCluster(cluster: ChaosCluster): Promise<TourCluster & { close(): Promise<void> }> {
  const operator = createAdminOperations((await readClusterFile(cluster.file))!.topology.nodes);
  const callers = new Map(cluster.nodes.map(({ id, address }) => [id, createPinnedClient(id, address)]));
  const ids = [...callers.keys()];
  return {
    nodes: ids,
    operator,
    clock: { monotonicMs: () => performance.now() },
    caller: (node) => callers.get(node)!,
    isolate: (apart) => cluster.partition(`${apart.join(' ')} | ${ids.filter((id) => !apart.includes(id)).join(' ')}`),
    heal: () => cluster.heal(),
    changePolicy: async (policy) => {
      const unreached = await operator.changePolicy(policy);
      if (unreached.length > 0) throw retryableRefusal('UNAVAILABLE', unreachedText(unreached));
    },
    close: async () => {
      await Promise.all([...callers.values(), operator].map((each) => each.close()));
    },
  };
}

function bullet({ text, isWarning }: TourFact, { style }: Output): string {
  const mark = isWarning ? style.warning('!') : style.good('✓');
  return `  ${mark} ${wrapText(text, '    ').join('\n').trimStart()}`;
}

/** Word-wraps and indents text without splitting long words. */
function wrapText(text: string, indent = '   '): string[] {
  const room = WIDTH - indent.length;
  const lines = text.match(new RegExp(`\\S{${room},}|\\S.{0,${room - 1}}(?= |$)`, 'gs')) ?? [];
  return lines.map((line) => `${indent}${line}`);
}
