/** The dimensions of the PACELC matrix: policy, consistency level and network condition. */
import { LEVELS, type Level } from '../../src/core/level.js';
import type { Policy } from '../../src/core/policy.js';
import type { Engine } from '../run/engines.js';

const CONDITIONS = ['healthy', 'slow', 'partition'] as const;
type Condition = (typeof CONDITIONS)[number];

export type Side = 'all' | 'majority' | 'minority';

/** The partition used in the measurements: it cuts node n1 off from n2 and n3. */
export const PARTITION = 'n1 | n2 n3';
const MINORITY_NODE = 'n1';
/** One-way latency added between nodes in the `slow` condition. */
export const SLOW_LINK_LATENCY_MS = 20;

export const CONDITION_TITLES: Readonly<Record<Condition, string>> = {
  healthy: 'healthy',
  slow: `${SLOW_LINK_LATENCY_MS} ms between nodes, each way`,
  partition: 'partition',
};

/** One measurement: a store, policy, consistency level and network condition. */
export interface Phase {
  readonly engine: Engine;
  readonly policy: Policy;
  readonly level: Level;
  readonly condition: Condition;
}

/** Returns every combination of consistency level and network condition to measure for one store and policy. */
export function phasesOf(engine: Engine, policy: Policy): Phase[] {
  return LEVELS.flatMap((level) => CONDITIONS.map((condition) => ({ engine, policy, level, condition })));
}

/** Returns the client groups that are reported separately under this network condition. */
export function sidesOf(condition: Condition): readonly Side[] {
  return condition === 'partition' ? ['majority', 'minority'] : ['all'];
}

export function isOnSide(side: Side, group: string): boolean {
  return side === 'all' || (side === 'minority') === (group === MINORITY_NODE);
}
