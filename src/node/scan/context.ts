import type { CoordinatorContext } from '../requests/coordinator-context.js';

/** The shared components used by range reads. */
export type ScanContext = Pick<
  CoordinatorContext,
  'self' | 'clock' | 'replica' | 'ring' | 'links' | 'shapes' | 'calls' | 'backlog'
>;
