import type { MetadataEntry, MetadataChange, MetadataSpace } from '../../../src/ports/store.js';

/** In-memory storage for a store's metadata entries. */
export class InMemoryMetadata {
  readonly #spaces = new Map<MetadataSpace, Map<string, Uint8Array>>();

  copy(): InMemoryMetadata {
    const copy = new InMemoryMetadata();
    for (const [space, metadata] of this.#spaces) copy.#spaces.set(space, new Map(metadata));
    return copy;
  }

  change(changes: readonly MetadataChange[]): void {
    for (const { space, name, bytes } of changes) {
      const metadata = this.#spaces.get(space) ?? new Map<string, Uint8Array>();
      this.#spaces.set(space, metadata);
      if (bytes === null) metadata.delete(name);
      else metadata.set(name, bytes);
    }
  }

  list(space: MetadataSpace, prefix: string, after: string, limit: number): MetadataEntry[] {
    return Array.from(this.#spaces.get(space) ?? [], ([name, bytes]) => ({ name, bytes }))
      .filter(({ name }) => name.startsWith(prefix) && name > after)
      .sort((a, b) => (a.name < b.name ? -1 : 1))
      .slice(0, limit);
  }
}
