import type { CoordinatorContext } from '../requests/coordinator-context.js';

/** The shared components used by membership and rebalancing. */
export type MembershipContext = Pick<
  CoordinatorContext,
  'self' | 'clock' | 'random' | 'replica' | 'ring' | 'links' | 'space' | 'mint' | 'log' | 'calls' | 'backlog'
>;
