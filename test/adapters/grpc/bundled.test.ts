/** The SDK in an application's bundle, which runs without the package's files. */
import { execFile } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import test, { type ExecutionContext } from 'ava';
import { build } from 'esbuild';
import type { ChangeSource } from '../../../src/ports/changes.js';
import { CHECKOUT } from '../../integration/cli/consumer-project.js';
import { startWire } from '../transport-harness.js';

const PROGRAM = `
import { connect, connectAdmin, watchCluster } from 'fulcrum-kv';
const nodes = [process.argv[2]];
const db = await connect({ nodes, discover: false });
const uses = [db.watch().begun, connectAdmin({ nodes }), watchCluster({ nodes })];
const outcomes = await Promise.allSettled(uses);
console.log(JSON.stringify(outcomes.map(({ reason }) => (reason ? reason.code + ': ' + reason.message : 'ok'))));
process.exit();`;
/** Lets bundled CommonJS dependencies load Node's modules, as ncc does. */
const REQUIRE = "const require = process.getBuiltinModule('module').createRequire(import.meta.url);";

const changes: ChangeSource = {
  follow: (follower) => {
    follower.take({ log: 'n1/a', position: 0, end: 0, changes: [] });
    return { resume: () => undefined, stop: () => undefined };
  },
};

/** Bundles with these export conditions besides `node` and `import`, and returns the outcome of each lazy import. */
async function outcomesWith(t: ExecutionContext, conditions: string[]): Promise<string[]> {
  const { server } = await startWire({ changes });
  const folder = await mkdtemp(join(tmpdir(), 'fulcrum-bundle-'));
  t.teardown(async () => {
    await server.stop();
    await rm(folder, { recursive: true });
  });
  const outfile = join(folder, 'app.mjs');
  const stdin = { contents: PROGRAM, resolveDir: CHECKOUT };
  const resolution = { conditions, mainFields: ['module', 'main'] };
  await build({
    stdin,
    outfile,
    ...resolution,
    banner: { js: REQUIRE },
    format: 'esm',
    bundle: true,
    platform: 'node',
  });
  const env = { ...process.env, NODE_PATH: '' };
  const { stdout } = await promisify(execFile)(process.execPath, [outfile, server.address], { env });
  return JSON.parse(stdout) as string[];
}

test('watches and admin clients work in a bundle made with the export conditions of ncc', async (t) => {
  t.deepEqual(await outcomesWith(t, ['production']), ['ok', 'ok', 'ok']);
});

test('a bundle that lacks the protos reports a local failure, and does not blame the nodes', async (t) => {
  const outcomes = await outcomesWith(t, []);
  t.is(outcomes.length, 3);
  for (const outcome of outcomes)
    t.regex(outcome, /^INVALID_ARGUMENT: this process could not load .*Cannot find module/);
});
