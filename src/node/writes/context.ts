import type { ConsensusContext, CoordinatorContext } from '../requests/coordinator-context.js';

/** The shared components used by the write paths. */
export type WriteContext = ConsensusContext & Pick<CoordinatorContext, 'writePaths' | 'intents' | 'handover' | 'space'>;
