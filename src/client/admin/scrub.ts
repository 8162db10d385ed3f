/** Scrubs several nodes at the same time. */
import { invalidArgument, type FulcrumError } from '../../core/errors.js';
import type { ScrubStep } from '../../core/live/damage-stats.js';
import { checkOptions, type OptionNames } from '../../core/options/option-names.js';
import type { AdminCalls } from '../../ports/admin.js';
import type { NodeAddress } from '../../ports/pipe.js';

/** A node reports twice a second, so this much silence means that it hangs or is cut off. */
const SILENCE_MAX_MS = 30_000;

export interface ScrubOptions {
  /** The IDs of the nodes to scrub. Default: all. */
  readonly nodes?: readonly string[] | undefined;
  /** Called repeatedly with the progress of every selected node. */
  readonly onProgress?: ((nodes: readonly NodeScrub[]) => void) | undefined;
}

/** The scrub of one node. */
export interface NodeScrub {
  readonly id: string;
  /** The node's last report, if any. The node is intact if its `phase` is `done` and `left` is 0. */
  readonly step: ScrubStep | undefined;
  /** Why the node sent no final report, for example because it is down. */
  readonly problem: FulcrumError | undefined;
}

interface ScrubDeps {
  status(): Promise<readonly NodeAddress[]>;
  callsTo(address: string): AdminCalls;
}

const SCRUB_OPTION_NAMES: OptionNames<ScrubOptions> = { nodes: true, onProgress: true };

export async function runScrub(cluster: ScrubDeps, options: ScrubOptions): Promise<readonly NodeScrub[]> {
  checkOptions('scrub', options, SCRUB_OPTION_NAMES);
  const { nodes: ids, onProgress } = options;
  if (ids !== undefined && (!Array.isArray(ids) || ids.length === 0))
    throw invalidArgument('nodes must be an array of at least one node ID. Omit it to scrub all nodes.');
  const nodes = selectNodes(await cluster.status(), ids);
  const scrubs = nodes.map(({ id }): NodeScrub => ({ id, step: undefined, problem: undefined }));
  const scrubOne = async ({ address }: NodeAddress, at: number): Promise<void> => {
    const update = (changes: Partial<NodeScrub>): void => {
      scrubs[at] = { ...scrubs[at]!, ...changes };
      onProgress?.([...scrubs]);
    };
    await cluster
      .callsTo(address)
      .scrub(SILENCE_MAX_MS, (step) => update({ step }))
      .catch((error: unknown) => update({ problem: error as FulcrumError }));
  };
  await Promise.all(nodes.map(scrubOne));
  return scrubs;
}

function selectNodes(nodes: readonly NodeAddress[], ids: readonly string[] | undefined): readonly NodeAddress[] {
  const known = nodes.map(({ id }) => id);
  for (const id of ids ?? [])
    if (!known.includes(id))
      throw invalidArgument(
        `The cluster has no node ${JSON.stringify(id)}, only ${known.join(', ')}. Nothing was scrubbed.`,
      );
  return nodes.filter(({ id }) => ids?.includes(id) ?? true);
}
