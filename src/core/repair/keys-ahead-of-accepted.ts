/**
 * The keys whose Paxos promise or latest operation time is newer than their accepted state. Merkle trees hash only the
 * accepted ballot, so a peer that is catching up needs this separate list (docs/protocol.md rule 18h).
 */
import { TransientMap } from '../util/transient-map.js';

export class AheadKeys {
  readonly #keys = new TransientMap<string, true>();
  #changes: [key: string, isAhead: boolean][] = [];
  /**
   * The keys written while the startup scan runs. The scan's results for these keys may be outdated, so they are
   * ignored. Undefined once the scan is complete.
   */
  #keysWrittenDuringScan: Set<string> | undefined = new Set();

  keys(): string[] {
    return this.#keys.keys();
  }

  mayHave(key: string): boolean {
    return this.#keysWrittenDuringScan !== undefined || this.#keys.has(key);
  }

  wrote(key: string, isAhead: boolean): void {
    this.#keysWrittenDuringScan?.add(key);
    if (isAhead === this.#keys.has(key)) return;
    this.#changes.push([key, isAhead]);
    if (isAhead) this.#keys.set(key, true);
    else this.#keys.delete(key);
  }

  /** Adds a key that is ahead in the store. */
  scanned(key: string): void {
    if (this.#keysWrittenDuringScan?.has(key) === false) this.#keys.set(key, true);
  }

  scanEnded(): void {
    this.#keysWrittenDuringScan = undefined;
  }

  /** Returns the changes that writes have made since the last call, in order. */
  takeChanges(): readonly (readonly [key: string, isAhead: boolean])[] {
    const changes = this.#changes;
    this.#changes = [];
    return changes;
  }
}
