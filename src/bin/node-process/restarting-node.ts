/** Keeps a node running in one process, and assembles it again whenever it must verify or recover its data. */
import { isDeviceError } from '../../adapters/disk/disk-errors.js';
import type { DamagedStore } from '../../adapters/disk/store-failures.js';
import type { ListeningAddresses, NodeAssembly } from './node-assembly.js';

export class RestartingNode {
  #assembly: NodeAssembly;
  #isStopRequested = false;

  /** @param assemble - creates a new incarnation, given any damage that the previous one found */
  constructor(private readonly assemble: (damage?: DamagedStore) => NodeAssembly) {
    this.#assembly = assemble();
  }

  get assembly(): NodeAssembly {
    return this.#assembly;
  }

  /** Resolves once the node listens. Throws a StartFailure. */
  async start(): Promise<ListeningAddresses> {
    try {
      return await this.#assembly.start();
    } catch (error) {
      if (this.#assembly.damage === undefined || this.#isStopRequested) throw error;
      return this.#restart();
    }
  }

  /** Ends a start that waits for peers or disk space, and prevents further starts. */
  cancelStarts(): void {
    this.#isStopRequested = true;
    this.#assembly.stopWaiting();
  }

  /**
   * Restarts the node as often as it asks, and resolves like `stopRequest`. The caller then stops the assembly. Throws a
   * StartFailure if a restart fails.
   */
  async runUntil(stopRequest: Promise<string>): Promise<string> {
    for (;;) {
      const reason = await Promise.race([stopRequest, this.#assembly.restartRequest]);
      if (reason !== undefined) return reason;
      await this.#assembly.stop();
      try {
        if (!this.#isStopRequested) await this.#restart();
      } catch (error) {
        if (!this.#isStopRequested) throw error;
      }
      if (this.#isStopRequested) return stopRequest;
    }
  }

  #restart(): Promise<ListeningAddresses> {
    const { damage } = this.#assembly;
    // A failed read proves nothing about the data.
    this.#assembly = this.assemble(isDeviceError(damage) ? undefined : damage);
    return this.start();
  }
}
