import type { CoordinatorContext } from '../requests/coordinator-context.js';

/** The shared components used by admission control. */
export type AdmissionContext = Pick<
  CoordinatorContext,
  'self' | 'clock' | 'ring' | 'links' | 'space' | 'inFlightBytes' | 'intents'
>;
