import type { CoordinatorContext } from '../requests/coordinator-context.js';

/** The shared components used by transactions. */
export type TransactionContext = Pick<
  CoordinatorContext,
  | 'self'
  | 'clock'
  | 'random'
  | 'replica'
  | 'ring'
  | 'links'
  | 'mint'
  | 'shapes'
  | 'calls'
  | 'attemptTimeoutMs'
  | 'handover'
>;
