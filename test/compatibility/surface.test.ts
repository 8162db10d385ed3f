/** Compares the public names with those of the latest release. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { COMMANDS } from '../../src/bin/commands.js';
import { buildFullProgram } from '../../src/bin/program.js';
import { CURRENT, RECORDINGS } from './release.js';
import { commandsAndFlags, SURFACES } from './surface.js';
import { TypeSurface, type ExportShape } from './type-surface.js';

const LATEST_RELEASE = '0.6.0';

const REMOVED_CHAOS_FUNCTIONS = `bandwidth confirmed kill latency parseHistory parseScenario partition pause resets
  serializeHistory shippedScenarios stutter`.split(/\s+/);
const REMOVED_CLIENT_MEMBERS = ['tapped', 'own', 'atHand', 'followKeys'];

/**
 * The deliberate differences from that release, by kind. A name that its manual shows needs an upgrade step in the
 * changelog.
 */
const ACCEPTED_CHANGES: Readonly<Record<string, readonly string[]>> = {
  exports: REMOVED_CHAOS_FUNCTIONS.map((name) => `./chaos ${name} function`),
  commands: [
    'fulcrum cassandra init --schema VALUE',
    // Still accepted, but not in the help.
    'fulcrum cassandra migrate --clients-upgraded',
    'fulcrum redis --strict-transactions',
  ],
  types: [
    // The overload without `opId` is gone. These options remain in TransactionOptions, which is checked by its name.
    ...['opId', 'attempts', 'onReceipt', 'timeoutMs', 'signal'].map((name) => `. type Client.transaction(1).${name}`),
    ...REMOVED_CLIENT_MEMBERS.map((name) => `. type Client.${name}`),
    '. type ClusterWatch.isWhole',
    '. type CollectionEntry',
    '. type LiveSample',
    // Only nodes before 0.3.0 reported the empty text.
    ". type NodeReport.members.transactions=''",
    '. type PageOptions.cursor+=null',
    '. type PutEntry',
    '. type ScanOptions.cursor+=null',
    '. type TransactionCollection',
    './chaos type BandwidthOptions',
    './chaos type ChaosCluster.network.rewire(0).nodes<0>.redisStrictTransactions',
    './chaos type CheckOptions.homes',
    './chaos type LatencyOptions',
    ...REMOVED_CLIENT_MEMBERS.map((name) => `./chaos type RecordedClient.${name}`),
    // New methods of Client, which has private members, so that no program implements this type.
    ...['getAndDelete', 'expire'].map((name) => `./chaos type RecordedClient+.${name}`),
    ...REMOVED_CHAOS_FUNCTIONS.map((name) => `./chaos value ${name}`),
  ],
};

const types = new TypeSurface(CURRENT.entries);

function recorded(file: string): string[] {
  return readFileSync(join(RECORDINGS, LATEST_RELEASE, file), 'utf8')
    .trim()
    .split('\n');
}

/** Formats each command's help in this process, because there are too many commands to start a process for each. */
async function currentCommands(): Promise<string[]> {
  const program = await buildFullProgram(COMMANDS);
  return commandsAndFlags((path) =>
    path.reduce((parent, name) => parent.commands.find((one) => one.name() === name)!, program).helpInformation(),
  );
}

const surfaces: typeof SURFACES = { ...SURFACES, commands: currentCommands };

for (const [kind, list] of Object.entries(surfaces)) {
  test(`${kind}: every public name of the latest release still exists, except the listed ones`, async (t) => {
    const current = new Set(await list(CURRENT));
    t.deepEqual(
      recorded(`${kind}.txt`).filter((line) => !current.has(line)),
      ACCEPTED_CHANGES[kind] ?? [],
    );
  });
}

test('types: every type, member and parameter of the latest release is unchanged, except the listed ones', (t) => {
  const shapes = recorded('types.jsonl').map((line) => JSON.parse(line) as ExportShape);
  t.deepEqual(types.breakingChanges(shapes), ACCEPTED_CHANGES['types'] ?? []);
});

test('the type check reports a missing export, option or literal, a changed type and a private member', (t) => {
  const changes = types.breakingChanges([
    ['. type Gone', {}],
    ['. type Level', { "='ONE'": {}, "='TWO'": {} }],
    [
      '. type Client',
      {
        '.put': { '(2)': { '=undefined': {}, '.gone': {}, '.ttlMs': { '=string': {}, '=undefined': {} } } },
        '.dispatch': {},
      },
    ],
  ]);
  t.deepEqual(changes, [
    '. type Gone',
    ". type Level='TWO'",
    '. type Client.put(2).gone',
    '. type Client.put(2).ttlMs=string',
    '. type Client.put(2).ttlMs+=number',
    '. type Client.dispatch',
  ]);
});

test('the type check reports a wider member and a new required one, also in a type that replaced an export', (t) => {
  const changes = types.breakingChanges([
    ['. type PutOptions', { '.key': {}, '.existed': { '=boolean': {} }, '.receipt': {} }],
    ['. type Client', { '.put': { '()': { '<0>': { '@. type PutOptions': {} } } } }],
  ]);
  t.deepEqual(
    changes.filter((change) => change.startsWith('. type Client')),
    ['. type Client.put()<0>.existed+=undefined', '. type Client.put()<0>+.version'],
  );
});
