import type { CoordinatorContext } from '../requests/coordinator-context.js';

/** The shared components used by policy changes. */
export type PolicyContext = Pick<CoordinatorContext, 'self' | 'clock' | 'replica' | 'links' | 'shapes' | 'log'>;
