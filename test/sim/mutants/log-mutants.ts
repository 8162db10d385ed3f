/** Planted bugs in the write-ahead log. */
import type { Mutant } from './mutant.js';

export const LOG_MUTANTS: readonly Mutant[] = [
  {
    name: 'a write answered before its entry is durable',
    file: 'node/log/wal-store',
    find: 'this.#waiting.push({ batch, done });',
    by: 'this.#waiting.push({ batch, done: () => undefined }); this.#deps.clock.defer(() => done(null));',
  },
  {
    name: 'a log replayed in the wrong order',
    file: 'node/log/wal-recovery',
    find: 'of batches) {',
    by: 'of [...batches].reverse()) {',
  },
  {
    name: 'a WAL segment reused before its records are in the store',
    file: 'node/log/checkpoints',
    find: 'this.#enqueue({ slices: pending.all(),',
    by: 'log.release(checkpoint.position); this.#enqueue({ slices: pending.all(),',
  },
  {
    name: 'a key filter saved without its newest keys',
    file: 'node/log/key-filter',
    find: 'this.#unsavedHashes.push(first, second);',
    by: ';',
  },
  {
    name: 'a saved key filter kept after a copied page',
    file: 'node/log/checkpoints',
    find: 'checkpointEntry({ id: this.#latest.id, position: this.#latest.position }),',
    by: '',
  },
  {
    name: 'a summary delta logged before its copied page is stored',
    file: 'node/log/wal-store',
    find: '{ ...batch, summary: undefined }',
    by: 'batch',
  },
  {
    name: 'a summary restored without the deltas in the log',
    file: 'node/log/derived-state',
    find: '[...saved, ...deltas]',
    by: 'saved',
  },
];
