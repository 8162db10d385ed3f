/** Bun and Deno, installed from their makers' npm packages, and a program that uses the SDK in them. */
import { join } from 'node:path';
import { Project } from './project.js';

const PACKAGES = ['bun@1.5.0', 'deno@2.9.10'];

/** Returns the command line that runs a script in each runtime, without update checks, telemetry or downloads. */
export async function installRuntimes(folder: string): Promise<Record<'Bun' | 'Deno', string[]>> {
  await Project.install(folder, ...PACKAGES);
  const program = (name: string): string => join(folder, 'node_modules', '.bin', name);
  return {
    Bun: ['env', 'DO_NOT_TRACK=1', 'BUN_RUNTIME_TRANSPILER_CACHE_PATH=0', program('bun'), '--no-install'],
    Deno: [
      ...['env', 'DENO_NO_UPDATE_CHECK=1', `DENO_DIR=${join(folder, 'cache')}`, program('deno')],
      ...['run', '--no-lock', '--cached-only', '--allow-net', '--allow-env', '--allow-read'],
    ],
  };
}

/** Takes the package, a key prefix and the options of `connect` as arguments. It must exit by itself. */
export const RUNTIME_PROGRAM = `
import assert from 'node:assert/strict';
import process from 'node:process';

const [name, prefix, options] = process.argv.slice(2);
const { connect, FulcrumError } = await (name === 'fulcrum-kv' ? import('fulcrum-kv') : import('fulcrum-client'));
const db = await connect({ ...JSON.parse(options), timeoutMs: 30_000 });

const user = { name: 'Ada', born: new Date(0) };
await db.put(prefix + 'a', user);
assert.deepEqual((await db.get(prefix + 'a')).value, user);
const large = 'x'.repeat(900_000);
await db.put('large/' + prefix, large);
assert.ok((await db.get('large/' + prefix)).value === large);
await assert.rejects(db.create(prefix + 'a', 1), (error) => error instanceof FulcrumError && error.code === 'CONDITION_FAILED');

const watch = db.watch({ prefix, snapshot: true });
assert.equal((await watch.next()).value.key, prefix + 'a');
await db.transaction(async (tx) => {
  tx.put(prefix + 'b', (await tx.get(prefix + 'a')).value.name);
  tx.put(prefix + 'c', 3);
});
const writeDirectly = async (tx) => {
  await tx.get(prefix + 'a');
  await db.put(prefix + 'direct', 1);
};
await assert.rejects(db.transaction(writeDirectly), { code: 'INVALID_ARGUMENT' });
while ((await watch.next()).value.key !== prefix + 'c');

const keys = [];
for await (const { key } of db.scan({ prefix })) keys.push(key.slice(prefix.length));
await db.close();
console.log(keys.join());
`;
