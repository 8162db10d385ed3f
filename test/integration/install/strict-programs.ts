/** TypeScript programs that must compile under the strictest settings, without Node's types, and then run. */
import { COMPILER } from '../cli/consumer-project.js';
import type { Project } from './project.js';

const COMPILER_OPTIONS = {
  target: 'ES2022',
  module: 'NodeNext',
  lib: ['ES2023', 'ESNext.Disposable', 'DOM'],
  types: [],
  strict: true,
  exactOptionalPropertyTypes: true,
  noUncheckedIndexedAccess: true,
  skipLibCheck: false,
};

/** Uses every entry point of `fulcrum-kv`, and starts its own clusters. */
export const FULL_PROGRAM = `
import { connect, FulcrumError, systemClock, type Client, type GetResult, type Level, type Receipt } from 'fulcrum-kv';
import { startCluster, type LocalCluster } from 'fulcrum-kv/cluster';
import { check, clockSkew, recordHistory, startChaosCluster, type ChaosCluster, type Fault } from 'fulcrum-kv/chaos';
import { CircuitBreaker, Throttle, type BreakerState } from 'fulcrum-kv/resilience';

const breaker = new CircuitBreaker({ callsMin: 1 });
const leave = breaker.tryAcquire(systemClock.monotonicMs());
if (leave.granted) leave.fail(systemClock.monotonicMs());
const state: BreakerState = breaker.stateAt(systemClock.monotonicMs());
await new Throttle({ ratePerSecond: 100, burst: 1 }, systemClock).take();

const level: Level = 'QUORUM';
await using cluster: LocalCluster = await startCluster({ nodes: 1, replicas: 1, policy: 'PC/EC' });
const client: Client = await connect({ nodes: cluster.addresses });
const { receipt }: { receipt: Receipt } = await client.put('greeting', { text: 'hello' }, { level });
const found: GetResult<{ text: string }> = await client.get<{ text: string }>('greeting', { level });
let code = 'none';
try {
  await client.put('', 1);
} catch (error) {
  if (error instanceof FulcrumError) code = error.code;
}
await client.close();

await using hurt: ChaosCluster = await startChaosCluster({ nodes: 2, toxiproxy: 'embedded' });
const recorded = recordHistory(await hurt.connect());
const skew: Fault = clockSkew(hurt, 'n2', { offsetMs: 200 });
await hurt.inject(skew);
await hurt.latency('n1', 'n2', 20, 5);
await recorded.put('slow', 1, { level: 'ALL' });
await hurt.partition('n1 | n2');
const cuts = (await hurt.toxics()).filter(({ label }) => label === 'partition').length;
await hurt.heal();
const { verdict } = check(recorded.history);
console.log(JSON.stringify({ text: found.value?.text, guarantee: receipt.guarantee, code, breaker: state.kind, cuts, verdict }));
`;

/** Uses `fulcrum-client`. Its arguments are the addresses of a cluster. */
export const CLIENT_PROGRAM = `
import { connect, connectAdmin, FulcrumError, type Collection, type StandardSchema } from 'fulcrum-client';
import { RetryBudget } from 'fulcrum-client/resilience';

declare const process: { readonly argv: readonly string[] };
const nodes = process.argv.slice(2);
const texts: StandardSchema<string> = {
  '~standard': {
    version: 1,
    vendor: 'own',
    validate: (value) => (typeof value === 'string' ? { value } : { issues: [{ message: 'no text' }] }),
  },
};
await using db = await connect(nodes.join());
const notes: Collection<string> = db.collection('alone/', texts);
const { receipt } = await notes.put('b', 'second');
await db.put('alone/a', 'first');
const { value } = await notes.get('b');
const seen: string[] = [];
const watch = db.watch<string>({ prefix: 'alone/', snapshot: true });
const { value: change } = await watch.next();
for await (const item of db.scan<string>({ prefix: 'alone/' })) seen.push(item.key + '=' + item.value);
const refused = await notes.put('c', 7 as never).catch((error: unknown) => error);
const elsewhere = await connect('cassandra://db/shop').catch((error: unknown) => String(error));
const admin = await connectAdmin({ nodes });
const up = (await admin.status()).length;
admin.close();
console.log(JSON.stringify({
  guarantee: receipt.guarantee, value, seen, up, watched: change?.key,
  isOurs: refused instanceof FulcrumError,
  lacksDriver: /could not be loaded. Run: npm install cassandra-driver/.test(String(elsewhere)),
  patterns: typeof RetryBudget,
}));
`;

/** Compiles the program as an ES module in the project, runs it, and returns what it printed as JSON. */
export async function outputOf(program: string, project: Project, ...args: readonly string[]): Promise<unknown> {
  await project.write('strict.mts', program);
  await project.write('strict.json', JSON.stringify({ compilerOptions: COMPILER_OPTIONS, files: ['strict.mts'] }));
  await project.node(COMPILER, '-p', 'strict.json');
  return JSON.parse(await project.node('strict.mjs', ...args));
}
