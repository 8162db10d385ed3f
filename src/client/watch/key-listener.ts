import type { KeyChange } from '../../core/watch/change-history.js';

/** Is told which keys change, once by each node that takes the change in. */
export interface KeyListener {
  changed(changes: readonly KeyChange[]): void;
  /** Any key may have changed without a word: at the beginning, and after a gap. */
  missed(): void;
  /** Changes are not being reported. Called repeatedly for as long as that lasts. */
  failed?(reason: Error): void;
}
