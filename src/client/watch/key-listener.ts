import type { KeyChange } from '../../core/watch/change-history.js';

/** Receives changed keys. Each change is reported once by every replica that applies it. */
export interface KeyListener {
  changed(changes: readonly KeyChange[]): void;
  /** Called at the start and after a gap in the streams: any key may have changed without being reported. */
  missed(): void;
  /** Called repeatedly while an error prevents changes from being reported. */
  failed?(reason: Error): void;
}
