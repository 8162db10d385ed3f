import type { CoordinatorContext } from '../requests/coordinator-context.js';

/** The shared components used by writes with an idempotency key. */
export type IdempotencyContext = Pick<
  CoordinatorContext,
  'self' | 'clock' | 'random' | 'ring' | 'links' | 'mint' | 'shapes' | 'calls' | 'retention'
>;
