/** Keeps a node that has founded a second cluster from serving, also after a restart (docs/protocol.md rule 31). */
import { once } from 'node:events';
import { join } from 'node:path';
import { readIfExists, syncFolder, writeFileAtomic } from '../../adapters/disk/private-files.js';
import { permanentRefusal } from '../../core/errors.js';
import type { Log } from '../../ports/log.js';
import type { NonMember } from '../../ports/peers.js';

const MARKER_FILE = 'second-cluster.txt';

export class SecondClusterGuard {
  readonly #marker: string;
  /** Also kept in memory, because the disk may fail to store the marker. */
  #evidence: string | undefined;
  #saved: Promise<void> | undefined;

  constructor(
    private readonly folder: string,
    private readonly log: Log,
  ) {
    this.#marker = join(folder, MARKER_FILE);
  }

  /** Blocks every later start. */
  record({ node, members }: NonMember): void {
    this.#evidence ??= `${node} called it as a member of an earlier cluster of ${members.join(', ')}`;
    this.#saved ??= writeFileAtomic(this.#marker, `${this.#evidence}\n`)
      .then(() => syncFolder(this.folder))
      .catch((error: unknown) => this.log.error({ error }, `Could not save ${this.#marker}; do not restart this node`));
  }

  /**
   * Resolves if the node may start. Otherwise reports the reason, and rejects once `signal` stops the node. The process
   * does not exit, so that /readyz and `fulcrum status` show the reason.
   */
  async check(onWait: (reason: string) => void, signal: AbortSignal): Promise<void> {
    await this.#saved;
    const evidence = this.#evidence ?? (await readIfExists(this.#marker))?.toString().trim();
    if (evidence === undefined) return;
    const reason =
      `This node founded a second cluster on an empty data folder: ${evidence} with the same name. It serves nothing, ` +
      `and keeps the writes that it has acknowledged. To rejoin, stop it, move ${this.folder} away, and start it with ` +
      '--join and the address of a member, or with a cluster file that lists the members. Then read those writes from ' +
      'the moved folder with "npx fulcrum salvage". To keep the new cluster instead, stop the nodes of the earlier ' +
      `one, delete ${this.#marker} and restart this node.`;
    this.log.error({}, reason);
    onWait(reason);
    if (!signal.aborted) await once(signal, 'abort');
    throw permanentRefusal('UNAVAILABLE', reason);
  }
}
