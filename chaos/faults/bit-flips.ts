/** The fault that flips bits in the value files of a node or zone, and the scrub that heals it. */
import { appendFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { waitFor } from '../../cluster/processes/wait.js';
import { PRIVATE_FILE, readIfExists } from '../../src/adapters/disk/private-files.js';
import { chaosState } from '../../src/adapters/grpc/admin/chaos-client.js';
import { invalidArgument, permanentRefusal } from '../../src/core/errors.js';
import { checkOptions, type OptionNames } from '../../src/core/options/option-names.js';
import { hashText } from '../../src/core/util/hash.js';
import type { ScrubStep } from '../../src/core/live/damage-stats.js';
import { SeededRandom } from '../measure/seeded-random.js';
import { credentialsOf, type ChaosTarget, type Fault, type TargetNode } from './fault.js';
import { nodeAmong } from './node-faults.js';
import { scrubNode } from './scrub-node.js';
import {
  flipBitsIn,
  newestEntries,
  redundantEntries,
  type FlippedBit,
  type NodeFolder,
  type StoredEntry,
} from './value-file-bits.js';
import { onNodeOrZone } from './zone-fault.js';

export interface FlipBitsOptions {
  /** The number of bits to flip on each node, each in another record. A node with fewer records gets fewer flips. */
  readonly bits: number;
  /** The same seed flips the same bits in the same files. Default: 1. */
  readonly seed?: number | undefined;
  /** Also damage records that may have no other intact copy, which can lose data. Default: false. */
  readonly anyKey?: boolean | undefined;
}

export interface BitFlips extends Fault {
  /** The bits that this fault has flipped. */
  readonly flipped: readonly FlippedBit[];
}

type Target = Omit<ChaosTarget, 'network'>;

const FLIP_BITS_OPTION_NAMES: OptionNames<FlipBitsOptions> = { bits: true, seed: true, anyKey: true };
export const BITS_MAX = 100_000;
/**
 * How long to wait for enough records to damage. A new value reaches a value file with the next checkpoint, within 10
 * s.
 */
const CHECKPOINT_WAIT_MS = 12_000;
/** How long to wait for the first record to damage. Long enough for a checkpoint on a busy machine. */
const FIRST_RECORD_WAIT_MS = 30_000;
/** Lists the flips that no scrub has repaired, one per line, so that any process can show and heal them. */
const FLIPS_FILE = 'flipped-bits.ndjson';

/**
 * Returns a fault that flips bits in the node's value files, which hold the values of 512 bytes or more. If they have
 * too few records, injecting waits up to 12 s for a checkpoint. Healing scrubs the node, which repairs the damage.
 *
 * @throws INVALID_ARGUMENT if an option is invalid, or the cluster is not a local Fulcrum cluster with chaos enabled.
 * Injecting throws UNAVAILABLE if no bit can be flipped within 30 s.
 * @example
 * ```ts
 * const fault = flipBits(cluster, 'n1', { bits: 20, seed: 7 });
 * await cluster.inject(fault);
 * console.log(fault.flipped.map(({ key }) => key));
 * ```
 */
export function flipBits(target: Target, nodeOrZone: string, options: FlipBitsOptions): BitFlips {
  checkOptions('flipBits', options, FLIP_BITS_OPTION_NAMES);
  const { bits, seed = 1, anyKey = false } = options;
  if (!Number.isInteger(bits) || bits < 1 || bits > BITS_MAX)
    throw invalidArgument(`The number of bits must be a whole number from 1 to ${BITS_MAX}. Nothing was changed.`);
  if (!Number.isSafeInteger(seed)) throw invalidArgument('The seed must be a whole number. Nothing was changed.');
  if (typeof anyKey !== 'boolean') throw invalidArgument('anyKey must be true or false. Nothing was changed.');
  if (!(target.targets as Target['targets'] | undefined)?.some(hasFolder)) {
    throw invalidArgument(
      'Bits can be flipped only in a local Fulcrum cluster with chaos enabled. Nothing was changed; start the cluster with "fulcrum up --chaos", or in a test with startChaosCluster.',
    );
  }
  const flipped: FlippedBit[] = [];
  const fault = onNodeOrZone(target.targets, nodeOrZone, (id) =>
    nodeBitFlips(target, id, { bits, seed, anyKey }, (flip) => flipped.push(flip)),
  );
  return { ...fault, healsLast: true, flipped };
}

function nodeBitFlips(
  target: Target,
  id: string,
  { bits, seed, anyKey }: { readonly bits: number; readonly seed: number; readonly anyKey: boolean },
  onFlip: (flip: FlippedBit) => void,
): Fault {
  const node = nodeAmong(target.targets.filter(hasFolder), id);
  let count = 0;
  let scrub: ScrubStep | undefined;
  return {
    description: `bit flips on ${id}`,
    async inject() {
      if (count > 0) return;
      // The cluster file may have changed since the node started. This call fails unless the node is in chaos mode.
      if (target.processes.state(id) === 'running') await chaosState(node.address, credentialsOf(target));
      const entries = await awaitEntries(target, node, bits, anyKey);
      for await (const flip of flipBitsIn(entries, bits, new SeededRandom(hashText(`${seed} ${id}`)))) {
        count += 1;
        onFlip(flip);
        await appendFile(join(node.dataFolder, FLIPS_FILE), `${JSON.stringify(flip)}\n`, { mode: PRIVATE_FILE });
      }
      if (count === 0) throw permanentRefusal('UNAVAILABLE', nothingToFlipMessage(id, anyKey));
    },
    probe: () => Promise.resolve(count > 0 ? undefined : `no bit of ${id} has been flipped`),
    effect() {
      if (count === 0) return undefined;
      const asked = count < bits ? ` (${bits} requested, but no other record qualifies)` : '';
      return `${bitsText(count)} flipped on ${id}${asked}${scrub === undefined ? '' : `, ${scrubText(scrub)}`}`;
    },
    async heal() {
      const isRunning = target.targets.some((one) => one.id === id) && target.processes.state(id) === 'running';
      if (count > 0 && isRunning) scrub = (await healFlippedBits(target, node)) ?? scrub;
    },
  };
}

/** Returns the entries that may be damaged, as soon as there are `wanted` or no checkpoint will add more. */
async function awaitEntries(target: Target, node: NodeFolder, wanted: number, anyKey: boolean): Promise<StoredEntry[]> {
  const nodes = target.targets.filter(hasFolder);
  const writers = anyKey ? [node] : nodes;
  let entries: StoredEntry[] = [];
  const startMs = performance.now();
  await waitFor(async () => {
    entries = anyKey ? [...(await newestEntries(node.dataFolder)).values()] : await redundantEntries(node, nodes);
    const mayGrow = writers.some(({ id }) => target.processes.state(id) === 'running');
    const needed = performance.now() - startMs < CHECKPOINT_WAIT_MS ? wanted : 1;
    return entries.length >= needed || !mayGrow ? true : undefined;
  }, FIRST_RECORD_WAIT_MS);
  return entries;
}

function nothingToFlipMessage(id: string, anyKey: boolean): string {
  const missing = anyKey ? 'no intact record' : 'no record that is assigned to it and has a copy on another node';
  const other = anyKey ? '' : ', or allow the loss of data with --any-key (anyKey in the library)';
  return `No bit was flipped: the value files of ${id} have ${missing}. Write more values of 512 bytes or more${other}.`;
}

/** Returns the number of bits that were flipped on this node since it was last healed. */
export async function countFlippedBits({ dataFolder }: Pick<TargetNode, 'dataFolder'>): Promise<number> {
  const listed = dataFolder === undefined ? undefined : await readIfExists(join(dataFolder, FLIPS_FILE));
  return listed === undefined ? 0 : listed.toString().split('\n').length - 1;
}

/**
 * Scrubs a running node if it has flipped bits. Deletes the file that lists the flips only if the scrub repaired every
 * damaged record.
 */
export async function healFlippedBits(target: Target, node: TargetNode): Promise<ScrubStep | undefined> {
  if (!hasFolder(node) || (await countFlippedBits(node)) === 0) return undefined;
  const scrub = await scrubNode(node, credentialsOf(target));
  if (scrub.repaired === scrub.damaged) await rm(join(node.dataFolder, FLIPS_FILE), { force: true });
  return scrub;
}

export function bitsText(count: number): string {
  return count === 1 ? '1 bit' : `${count} bits`;
}

export function scrubText({ damaged, repaired }: Pick<ScrubStep, 'damaged' | 'repaired'>): string {
  if (damaged === 0) return 'a scrub found no damage left';
  return `a scrub repaired ${repaired} of ${damaged} damaged record${damaged === 1 ? '' : 's'}`;
}

function hasFolder(node: TargetNode): node is TargetNode & NodeFolder {
  return node.dataFolder !== undefined;
}
