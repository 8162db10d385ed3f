/** The stores that scenarios can run against, and the policies and actions that each supports. */
import { KEYSPACE_POLICIES } from '../../src/adapters/cassandra/connection-string.js';
import { invalidArgument } from '../../src/core/errors.js';
import { POLICIES, type Policy } from '../../src/core/policy.js';
import { startChaosCassandra } from '../cassandra/chaos-cassandra.js';
import { startChaosCluster, type StartChaosClusterOptions } from '../chaos-cluster.js';
import type { Action } from '../scenario/actions.js';
import type { Scenario } from '../scenario/scenario.js';
import type { SystemUnderTest } from '../system-under-test.js';

export const ENGINES = ['fulcrum', 'cassandra'] as const;
export type Engine = (typeof ENGINES)[number];

export function isEngine(name: string): name is Engine {
  return (ENGINES as readonly string[]).includes(name);
}

export interface EngineOptions {
  /** The store to test. Default: `fulcrum`. */
  readonly engine?: Engine | undefined;
  readonly policy: Policy;
  /** The Toxiproxy server to use; see `startChaosCluster` for the default. */
  readonly toxiproxy?: 'installed' | 'embedded' | undefined;
}

/** Starts a cluster of the chosen store, with three nodes by default. */
export function startSystemUnderTest(
  { engine, ...options }: EngineOptions,
  size: Pick<StartChaosClusterOptions, 'nodes' | 'replicas' | 'zones' | 'zoneLatency'> = {},
): Promise<SystemUnderTest> {
  return engine === 'cassandra' ? startChaosCassandra(options) : startChaosCluster({ ...options, ...size });
}

/** Whether a write at ONE is finished by consensus. Otherwise it is a last-writer-wins write. */
export function hasAsyncWrites(engine: Engine | undefined, policy: Policy): boolean {
  return engine !== 'cassandra' && policy === 'PC/EC';
}

const CASSANDRA_NODES = 3;
const CASSANDRA_ACTIONS: readonly Action['kind'][] = [
  ...(['partition', 'latency', 'bandwidth', 'resets'] as const),
  ...(['kill', 'pause', 'restart', 'heal'] as const),
];

/** Returns the wanted policies that the store supports. Throws INVALID_ARGUMENT if there are none. */
export function supportedPolicies(engine: Engine | undefined, wanted: readonly Policy[] = POLICIES): readonly Policy[] {
  const known = engine === 'cassandra' ? wanted.filter((policy) => KEYSPACE_POLICIES.includes(policy)) : wanted;
  if (known.length > 0) return known;
  throw invalidArgument(`Cassandra does not support ${wanted.join(' or ')}. Use ${KEYSPACE_POLICIES.join(' or ')}.`);
}

/** Throws INVALID_ARGUMENT if the scenario needs an action or a cluster size that the store does not support. */
export function assertScenarioSupported(engine: Engine | undefined, scenario: Scenario): void {
  if (engine !== 'cassandra') return;
  const { name, nodes, replicas, steps, zones = [], clients = [] } = scenario;
  if (zones.length > 0 || clients.length > 0) {
    throw invalidArgument(
      `Scenario ${name} uses zones or named clients, which the Cassandra engine does not support. Run it on Fulcrum.`,
    );
  }
  if (scenario.workloads.includes('bank') || scenario.workloads.includes('expiry')) {
    const feature = scenario.workloads.includes('bank') ? 'transactions' : 'watches';
    throw invalidArgument(
      `Scenario ${name} uses ${feature}, which the Cassandra engine does not support. Run it on Fulcrum.`,
    );
  }
  const foreign = steps.map(({ action }) => action.kind).filter((kind) => !CASSANDRA_ACTIONS.includes(kind));
  if (foreign.length > 0) {
    const asked = [...new Set(foreign)].join(', ');
    throw invalidArgument(
      `Scenario ${name} uses ${asked}, which the Cassandra engine does not support. Supported actions: ${CASSANDRA_ACTIONS.join(', ')}.`,
    );
  }
  if (nodes !== CASSANDRA_NODES || replicas !== CASSANDRA_NODES) {
    throw invalidArgument(
      `Scenario ${name} needs ${nodes} nodes and ${replicas} replicas, but the Cassandra engine supports only ${CASSANDRA_NODES} of each.`,
    );
  }
}
