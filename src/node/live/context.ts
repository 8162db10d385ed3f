import type { CoordinatorContext } from '../requests/coordinator-context.js';

/** The shared components used by the live statistics. */
export type LiveStatsContext = Pick<
  CoordinatorContext,
  'self' | 'clock' | 'random' | 'replica' | 'shapes' | 'ring' | 'links'
>;
