import type { MetadataEntry, MetadataChange, MetadataSpace } from '../../../src/ports/store.js';

/** In-memory storage for a store's metadata entries. */
export class InMemoryMetadata {
  readonly #spaces = new Map<MetadataSpace, Map<string, Uint8Array>>();

  copy(): InMemoryMetadata {
    const copy = new InMemoryMetadata();
    for (const [space, notes] of this.#spaces) copy.#spaces.set(space, new Map(notes));
    return copy;
  }

  change(changes: readonly MetadataChange[]): void {
    for (const { space, name, bytes } of changes) {
      const notes = this.#spaces.get(space) ?? new Map<string, Uint8Array>();
      this.#spaces.set(space, notes);
      if (bytes === null) notes.delete(name);
      else notes.set(name, bytes);
    }
  }

  list(space: MetadataSpace, prefix: string, after: string, limit: number): MetadataEntry[] {
    return Array.from(this.#spaces.get(space) ?? [], ([name, bytes]) => ({ name, bytes }))
      .filter(({ name }) => name.startsWith(prefix) && name > after)
      .sort((a, b) => (a.name < b.name ? -1 : 1))
      .slice(0, limit);
  }
}
