/** `fulcrum chaos flip-bits`: damages records in the value files of a local node or zone. */
import type { Command } from 'commander';
import { BITS_MAX, flipBits } from '../../../chaos/faults/bit-flips.js';
import { clientCredentials } from '../../adapters/cluster-file/tls-files.js';
import { integerParser, type ClusterOptions } from '../arguments.js';
import { addNodeOrZone, findNodes, forEachNode } from '../cluster/node-or-zone.js';
import { createProcessControls, faultTargetsOf } from '../console/node-faults.js';
import { example, commandAction } from '../program.js';
import type { Output } from '../terminal/output.js';

interface FlipOptions extends ClusterOptions {
  readonly seed?: number | undefined;
  readonly anyKey?: boolean | undefined;
}

const WAIT_NOTICE_DELAY_MS = 1_000;

const HELP_DETAILS = `
Only values of 512 bytes or more are in value files. A running node meets the damage when it reads a record that is
not in its cache, or in a scrub. \`chaos heal\` scrubs the node.`;

export function addFlipBitsCommand(chaos: Command): void {
  addNodeOrZone(chaos.command('flip-bits'))
    .argument('<bits>', 'number of bits to flip, each in another record', integerParser(1, BITS_MAX))
    .description("flip bits in a node's value files, leaving an intact copy of each key on another node")
    .option('--seed <n>', 'random seed (default: 1)', integerParser(0, 2 ** 31 - 1))
    .option('--any-key', 'also damage records that may have no other intact copy, which can lose data')
    .addHelpText('after', HELP_DETAILS)
    .addHelpText('after', example('chaos flip-bits n2 20', 'chaos flip-bits eu 100 --seed 7 --json'))
    .action(commandAction(flip));
}

async function flip(name: string, bits: number, options: FlipOptions, output: Output): Promise<void> {
  const selection = await findNodes(name, options);
  const { cluster } = selection;
  const credentials = await clientCredentials(cluster);
  const target = { targets: faultTargetsOf(cluster), processes: createProcessControls(cluster), credentials };
  const note = setTimeout(
    () => output.note('Looking for records. New values reach the value files within 10 s.'),
    WAIT_NOTICE_DELAY_MS,
  );
  await forEachNode(selection, output, async ({ id }) => {
    const fault = flipBits(target, id, { bits, seed: options.seed, anyKey: options.anyKey });
    await fault.inject();
    const { flipped } = fault;
    return { document: { node: id, bits: flipped.length, flipped }, line: fault.effect!()! };
  }).finally(() => clearTimeout(note));
}
