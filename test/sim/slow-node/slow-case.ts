/** Generates a fault on one node and the traffic around it, and runs them with real SDK clients in simulated time. */
import { check } from '../../../chaos/check.js';
import type { HistoryEvent } from '../../../chaos/history.js';
import { recordHistory } from '../../../chaos/record-history.js';
import type { Client } from '../../../src/client/client.js';
import type { SlowCause } from '../../../src/core/peers/slow-node.js';
import { CostlySimulation } from '../overload/costly-simulation.js';
import type { Plan } from '../plan/plan.js';
import { Prng } from '../plan/prng.js';

type Level = 'ONE' | 'QUORUM';
/** Starts a fault of a drawn strength, and returns the function that ends it. */
type Inject = (simulation: CostlySimulation, victim: string, random: Prng) => () => void;

function slowDisk(simulation: CostlySimulation, victim: string, writeMs: number): () => void {
  const { speed } = simulation.cluster.node(victim).disk;
  const before = speed.writeMs;
  speed.writeMs = writeMs;
  return () => void (speed.writeMs = before);
}

export function stutter(simulation: CostlySimulation, victim: string, stopMs: number, runMs: number): () => void {
  const node = simulation.cluster.node(victim);
  let isOn = true;
  const cycle = (): void => {
    node.setStopped(isOn);
    if (!isOn) return;
    simulation.clock.setTimer(stopMs, () => node.setStopped(false));
    simulation.clock.setTimer(stopMs + runMs, cycle);
  };
  cycle();
  return () => node.setStopped((isOn = false));
}

export const FAULTS = {
  'a slow CPU': (simulation, victim, random) => {
    simulation.nodeSlowdowns.set(victim, random.between(15, 60));
    return () => simulation.nodeSlowdowns.clear();
  },
  'a slow disk': (simulation, victim, random) => slowDisk(simulation, victim, random.between(40, 700)),
  'a stalled disk': (simulation, victim) => slowDisk(simulation, victim, 60_000),
  'slow peer links': (simulation, victim, random) => {
    const { options } = simulation.cluster.network;
    const delayMs = random.between(15, 150);
    options.distanceMs = (from, to) => (from === victim || to === victim ? delayMs : 0);
    return () => void (options.distanceMs = () => 0);
  },
  'a slow client link': (simulation, victim, random) => {
    const delayMs = random.between(25, 150);
    simulation.clientDelayMs = (node) => (node === victim ? delayMs : 0);
    return () => void (simulation.clientDelayMs = () => 0);
  },
  stutter: (simulation, victim, random) => {
    const stopMs = random.between(80, 600);
    return stutter(simulation, victim, stopMs, stopMs * random.between(0.1, 1));
  },
  'a wrong verdict that keeps changing': ({ cluster, clock }, victim, random) => {
    const periodMs = random.between(300, 1_500);
    const names = [victim, undefined, victim, ...cluster.nodes.map(({ name }) => name)];
    cluster.network.options.forgedVote = () => names[Math.floor(clock.monotonicMs() / periodMs) % names.length];
    return () => void (cluster.network.options.forgedVote = () => undefined);
  },
  'a freeze': (simulation, victim) => stutter(simulation, victim, 60_000, 0),
} satisfies Record<string, Inject>;
export type Fault = keyof typeof FAULTS;

/** The causes that the other nodes may name. */
export const CAUSES: Record<Fault, readonly (SlowCause | undefined)[]> = {
  'a slow CPU': ['cpu', 'unresponsive', undefined],
  'a slow disk': ['disk'],
  'a stalled disk': ['disk'],
  'slow peer links': ['network'],
  'a slow client link': [undefined],
  stutter: ['cpu', 'unresponsive'],
  'a wrong verdict that keeps changing': ['cpu', undefined],
  'a freeze': ['unresponsive', undefined],
};

const KEYS = 300;
const keyOf = (random: Prng): string => `k/${100 + random.below(KEYS)}`;

type Call = (db: Client, level: Level, unique: string, random: Prng) => Promise<unknown>;
const CALLS = {
  get: (db, level, _, random) => db.get(keyOf(random), { level }),
  put: (db, level, unique, random) => db.put(random.chance(0.7) ? keyOf(random) : `n/${unique}`, unique, { level }),
  'idempotent put': (db, _, unique, random) => db.put(`i/${keyOf(random)}`, unique, { opId: unique }),
  commit: (db, _, unique, random) =>
    db
      .atomic()
      .put(`t/${keyOf(random)}`, unique)
      .put(`u/${unique}`, unique)
      .commit(),
  page: (db, level, _, random) => db.page({ prefix: keyOf(random).slice(0, -1), limit: 10, level }),
  lock: (db, _, unique) => db.lock(`l/${unique}`),
} satisfies Record<string, Call>;
type Kind = keyof typeof CALLS;
const MIX: readonly Kind[] = ['get', 'get', 'get', 'put', 'put', 'idempotent put', 'commit', 'page', 'lock'];

/** Ways to write one contended key. */
const HOT_CALLS = {
  puts: (db, key, unique) => db.put(key, unique),
  'idempotent puts': (db, key, unique) => db.put(key, unique, { opId: unique }),
  updates: (db, key) => db.update<number>(key, (count = 0) => count + 1),
  commits: (db, key, unique) => db.atomic().increment(key, 1).put(`u/${unique}`, unique).commit(),
} satisfies Record<string, (db: Client, key: string, unique: string) => Promise<unknown>>;

export interface SlowCase {
  readonly seed: number;
  readonly fault: Fault;
  readonly nodes: number;
  readonly replicas: number;
  readonly level: Level;
  readonly clients: number;
  /** Whether all requests arrive at one healthy node, from clients that know nothing of slow nodes. */
  readonly isPlain: boolean;
  /** Whether one more such client is connected only to the victim. Its calls must succeed, but may be slow. */
  readonly hasPinnedClient: boolean;
  /** The number of callers that write one key of the victim in a closed loop, beside the other traffic. */
  readonly hotWriters: number;
  readonly hotCall: keyof typeof HOT_CALLS;
}

export function drawCase(seed: number): SlowCase {
  const random = new Prng(seed, 'slow case');
  const faults = Object.keys(FAULTS) as Fault[];
  const [nodes, replicas] = random.pick([
    [3, 3],
    [3, 3],
    [5, 3],
    [5, 5],
  ] as const);
  const fault = faults[seed % faults.length]!;
  const isPlain = fault !== 'a slow client link' && random.chance(0.2);
  return {
    seed,
    fault,
    nodes,
    replicas,
    level: random.pick(['ONE', 'QUORUM', 'QUORUM']),
    clients: random.pick([1, 2, 8]),
    isPlain,
    // A frozen node serves nobody, and a slow CPU may not even keep up with replication.
    hasPinnedClient: fault !== 'a freeze' && fault !== 'a slow CPU' && random.chance(0.3),
    hotWriters: random.pick([0, 0, 0, 8, 64]),
    hotCall: random.pick(Object.keys(HOT_CALLS) as SlowCase['hotCall'][]),
  };
}

export function titleOf({
  seed,
  fault,
  nodes,
  replicas,
  level,
  clients,
  isPlain,
  hotWriters,
  hotCall,
}: SlowCase): string {
  const hot = hotWriters > 0 ? `, ${hotWriters} callers with ${hotCall} of one key` : '';
  return `seed ${seed}: ${fault} on one of ${nodes} nodes, ${replicas} replicas, ${clients} ${isPlain ? 'plain ' : ''}clients at ${level}${hot}`;
}

const CALLS_PER_SECOND = 150;
/** The phases of a case, by the time at which each ends. */
export const PHASES = { healthy: 2_000, onset: 5_150, lasting: 8_000, recovery: 10_000 };

export interface Sample {
  readonly kind: Kind | 'hot call' | 'pinned call';
  readonly phase: keyof typeof PHASES;
  readonly ms: number;
}

export interface Outcome {
  readonly samples: readonly Sample[];
  readonly failures: readonly string[];
  readonly verdict: string;
  readonly victim: string;
  /** What the other nodes reported while the fault lasted, and what any node reported before it. */
  readonly named: readonly ({ readonly node: string; readonly cause: SlowCause } | undefined)[];
  readonly namedWhileHealthy: readonly string[];
  /** How often one healthy node has changed its verdict during the fault. */
  readonly changes: number;
}

export function createSimulation(
  { seed, nodes, replicas }: Pick<SlowCase, 'seed' | 'nodes' | 'replicas'>,
  overrides: Partial<Plan> = {},
): CostlySimulation {
  const simulation = new CostlySimulation(seed, {
    nodes: Array.from({ length: nodes }, (_, index) => `n${index + 1}`),
    replicas,
    network: {
      delayMs: 0.2,
      drop: 0,
      duplicate: 0,
      lostWithLink: 0,
      ordered: true,
      byKey: false,
    },
    codecs: true,
    ...overrides,
  });
  simulation.sendsPings = true;
  return simulation;
}

async function connectClients(simulation: CostlySimulation, slowCase: SlowCase, victim: string, random: Prng) {
  const others = simulation.cluster.nodes.filter(({ name }) => name !== victim);
  const through = (node: string): Promise<Client> => simulation.connectThrough(node, {}, undefined, false);
  const clients: Client[] = [];
  for (let count = 0; count < slowCase.clients; count += 1)
    clients.push(await (slowCase.isPlain ? through(random.pick(others).name) : simulation.connect()));
  const pinned = slowCase.hasPinnedClient ? await through(victim) : undefined;
  await clients[0]!.atomic().put('enables transactions', 1).commit();
  await simulation.sleep(1_000);
  return { clients, pinned };
}

function keyOfPrimary(simulation: CostlySimulation, node: string): string {
  return Array.from({ length: 99 }, (_, n) => `hot/${n}`).find((key) => simulation.replicasOf(key)[0] === node)!;
}

type Verdicts = Pick<Outcome, 'named' | 'namedWhileHealthy' | 'changes'>;

async function playFault(
  simulation: CostlySimulation,
  { fault, victim, random, elapsedMs }: { fault: Fault; victim: string; random: Prng; elapsedMs: () => number },
): Promise<Verdicts> {
  const { nodes } = simulation.cluster;
  const others = nodes.filter(({ name }) => name !== victim);
  await simulation.sleep(PHASES.healthy + random.between(50, 150));
  const namedWhileHealthy = nodes.flatMap(({ slowNode }) => slowNode?.node ?? []);
  const end = FAULTS[fault](simulation, victim, random);
  const named: Outcome['named'][number][] = [];
  let changes = 0;
  for (let last: string | undefined; elapsedMs() < PHASES.lasting; await simulation.sleep(20)) {
    if (others[0]!.slowNode?.node !== last) changes += 1;
    last = others[0]!.slowNode?.node;
    if (elapsedMs() >= PHASES.onset) named.push(...others.map(({ slowNode }) => slowNode));
  }
  end();
  return { named, namedWhileHealthy, changes };
}

export async function runCase(slowCase: SlowCase): Promise<Outcome> {
  const { seed, fault, level, hotWriters } = slowCase;
  const random = new Prng(seed, 'slow run');
  const simulation = createSimulation(slowCase);
  simulation.slowdown = 0.3;
  const { cluster, clock } = simulation;
  const victim = random.pick(cluster.nodes).name;
  const [samples, failures, history]: [Sample[], string[], HistoryEvent[]] = [[], [], []];
  let seen!: Verdicts;
  await simulation.run(async () => {
    const { clients, pinned } = await connectClients(simulation, slowCase, victim, random);
    const startMs = clock.monotonicMs();
    const elapsedMs = (): number => clock.monotonicMs() - startMs;
    const timed = async (kind: Sample['kind'], call: () => Promise<unknown>): Promise<unknown> => {
      const atMs = elapsedMs();
      const phase = (Object.keys(PHASES) as Sample['phase'][]).find((name) => atMs < PHASES[name]) ?? 'recovery';
      try {
        const result = await call();
        samples.push({ kind, phase, ms: elapsedMs() - atMs });
        return result;
      } catch (error) {
        return void failures.push(`${kind} at ${Math.round(atMs)} ms: ${String(error)}`);
      }
    };
    const faults = playFault(simulation, { fault, victim, random, elapsedMs }).then((outcome) => (seen = outcome));
    const hotKey = keyOfPrimary(simulation, victim);
    const calls = Array.from({ length: hotWriters }, async (_, writer) => {
      for (let count = 0; elapsedMs() < PHASES.recovery; count += 1) {
        await timed('hot call', () =>
          HOT_CALLS[slowCase.hotCall](clients[writer % clients.length]!, hotKey, `${writer}.${count}`),
        );
        await simulation.sleep(random.around(hotWriters * (slowCase.hotCall === 'puts' ? 1 : 15)));
      }
    });
    while (elapsedMs() < PHASES.recovery) {
      const [kind, unique] = [random.pick(MIX), `c${calls.length}`];
      const isPinned = pinned !== undefined && random.chance(0.2);
      const db = recordHistory(isPinned ? pinned : random.pick(clients), { into: history });
      const call = async (): Promise<void> => {
        const result = await timed(isPinned ? 'pinned call' : kind, () => CALLS[kind](db, level, unique, random));
        if (kind === 'lock' && result !== undefined)
          await timed(isPinned ? 'pinned call' : kind, () => (result as Awaited<ReturnType<Client['lock']>>).release());
      };
      calls.push(call());
      await simulation.sleep(random.around(1_000 / CALLS_PER_SECOND));
    }
    await Promise.all([faults, ...calls]);
  });
  return { samples, failures, verdict: check(history, { replicas: slowCase.replicas }).verdict, victim, ...seen };
}

export function quantileMs(samples: readonly Sample[], share: number): number {
  return samples.map(({ ms }) => ms).sort((a, b) => a - b)[Math.floor(share * (samples.length - 1))] ?? 0;
}
