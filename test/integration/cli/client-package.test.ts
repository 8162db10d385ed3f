/** Tests the `fulcrum-client` package as installed in a project that only connects to a cluster. */
import { readdir, readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import test from 'ava';
import { sharedCluster } from '../shared-cluster.js';
import { CHECKOUT, installed, outputOf, run, temporaryFolder } from './consumer-project.js';

const PACKAGES_MAX = 11;
const BYTES_MAX = 5_000_000;

const PROGRAM = `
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

interface LockFile {
  readonly packages: Readonly<Record<string, { readonly hasInstallScript?: boolean }>>;
}

test('fulcrum-client is small, has no native code, and works in a TypeScript project', async (t) => {
  t.timeout(180_000);
  const folder = await temporaryFolder(t);
  await run(process.execPath, [join(CHECKOUT, 'scripts', 'pack-client.mjs'), folder]);
  const tarball = (await readdir(folder)).find((name) => name.endsWith('.tgz'))!;
  const project = await installed(join(folder, tarball), folder);

  const lock = JSON.parse(await readFile(join(project, 'package-lock.json'), 'utf8')) as LockFile;
  const packages = Object.entries(lock.packages).filter(([path]) => path !== '');
  t.true(packages.length >= 1 && packages.length <= PACKAGES_MAX, `${packages.length} packages`);
  t.deepEqual(
    packages.filter(([, { hasInstallScript }]) => hasInstallScript),
    [],
  );
  const files = await filesBelow(join(project, 'node_modules'));
  const bytes = files.reduce((sum, file) => sum + file.bytes, 0);
  t.true(bytes < BYTES_MAX, `${bytes} bytes`);
  t.deepEqual(
    files.filter(({ path }) => /\.(node|gyp|wasm)$/.test(path)),
    [],
  );
  t.log(`${packages.length} packages, ${(bytes / 1e6).toFixed(1)} MB`);

  const { addresses } = await sharedCluster();
  t.deepEqual(await outputOf(PROGRAM, project, ...addresses), {
    guarantee: 'linearizable',
    value: 'second',
    seen: ['alone/a=first', 'alone/b=second'],
    up: 3,
    watched: 'alone/a',
    isOurs: true,
    lacksDriver: true,
    patterns: 'function',
  });
});

async function filesBelow(folder: string): Promise<{ readonly path: string; readonly bytes: number }[]> {
  const entries = await readdir(folder, { recursive: true, withFileTypes: true });
  const paths = entries.filter((entry) => entry.isFile()).map((entry) => join(entry.parentPath, entry.name));
  return Promise.all(paths.map(async (path) => ({ path, bytes: (await stat(path)).size })));
}
