import type { ConsensusContext, CoordinatorContext } from '../requests/coordinator-context.js';

/** The shared components used by reads. A read that finds the replicas in disagreement runs a consensus round. */
export type ReadContext = ConsensusContext & Pick<CoordinatorContext, 'space' | 'intents' | 'backlog'>;
