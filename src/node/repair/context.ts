import type { CoordinatorContext } from '../requests/coordinator-context.js';

/** The shared components used by repair. Only `KeyRepair` also runs consensus rounds. */
export type RepairContext = Pick<
  CoordinatorContext,
  'self' | 'clock' | 'random' | 'replica' | 'ring' | 'links' | 'space' | 'mint' | 'log' | 'intents' | 'retention'
>;
