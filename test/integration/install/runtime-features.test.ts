/** Loads the built entry points in a Node.js from which a built-in was deleted. */
import { spawnSync, type SpawnSyncReturns } from 'node:child_process';
import test from 'ava';
import { CHECKOUT } from '../cli/consumer-project.js';

const SDK = ['fulcrum-kv', 'fulcrum-kv/resilience'];
const HARNESS = ['fulcrum-kv/cluster', 'fulcrum-kv/chaos'];
const CRC32C = `require('node:zlib').crc32c`;

/** Loads the ES modules that Node.js selects, and the CommonJS build that Jest selects. */
function loadWithout(feature: string, entry: string): SpawnSyncReturns<string>[] {
  const commonJs = `./dist/portable/${entry.split('/')[1] ?? 'index'}.cjs`;
  return [`import('${entry}')`, `require('${commonJs}')`].map((load) =>
    spawnSync(process.execPath, ['--eval', `delete ${feature}; ${load}`], { cwd: CHECKOUT, encoding: 'utf8' }),
  );
}

test('every entry point names a missing built-in on import', (t) => {
  for (const entry of [...SDK, ...HARNESS])
    for (const { stderr } of loadWithout('Error.isError', entry))
      t.regex(stderr, /^Error: Fulcrum needs Error\.isError, which this runtime lacks/m, entry);
});

test('the entry points that start nodes name crc32c if it is missing', (t) => {
  for (const entry of HARNESS)
    for (const { stderr } of loadWithout(CRC32C, entry)) t.regex(stderr, /^\w*Error: .*crc32c/m, entry);
});

test('the SDK loads without crc32c', (t) => {
  for (const entry of SDK) for (const result of loadWithout(CRC32C, entry)) t.like(result, { status: 0, stderr: '' });
});
