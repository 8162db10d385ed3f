/**
 * A child process for crash and full disk tests. It writes to the store in argv[2] with 16 workers and prints each
 * acknowledged key. If a write fails, it prints the error and exits.
 */
import { textRecord } from '../../conformance/records.js';
import { write } from '../../conformance/store-calls.js';
import { openedNodeStore } from './opened-node-store.js';

const [, , folder, prefix, padding] = process.argv as unknown as [string, string, string, string, string];
const store = await openedNodeStore(folder);
const filler = 'x'.repeat(Number(padding));

async function writeForEver(worker: number): Promise<never> {
  for (let i = 0; ; i += 1) {
    const key = `${prefix}-${worker}-${i}`;
    await write(store, [{ key, record: textRecord(key + filler) }]);
    process.stdout.write(`${key}\n`);
  }
}

try {
  await Promise.all(Array.from({ length: 16 }, (_, worker) => writeForEver(worker)));
} catch (error) {
  process.stderr.write(String(error));
  const again = await write(store, [{ key: 'after', record: textRecord('after') }]).then(
    () => 'taken',
    () => 'refused',
  );
  process.stderr.write(`\nnext write ${again}\n`);
  process.exit(7);
}
