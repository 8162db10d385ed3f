/** Runs a node process with a planted bug that violates an invariant while it handles a client's request. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import test from 'ava';
import { startCluster } from '../../../cluster/index.js';
import { NODE_EXIT } from '../../../cluster/processes/node-exit.js';
import { untilAnswered } from '../calls/client-helpers.js';

const PLANTED_NODE = fileURLToPath(new URL('planted-node-process.js', import.meta.url));
const [KEPT, REFUSED] = ['the acknowledged value', 'the violating value'];

function filesWith(folder: string, text: string): string[] {
  return readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && readFileSync(join(entry.parentPath, entry.name)).includes(text))
    .map(({ name }) => name);
}

test('a node that violates an invariant exits before it writes, names the invariant, and starts again', async (t) => {
  t.timeout(180_000);
  await using cluster = await startCluster({ nodes: 1 });
  const { folder } = cluster.nodes[0]!;
  const client = await cluster.connect();
  await cluster.kill('n1');
  const args = [PLANTED_NODE, '--config', cluster.file, '--id', 'n1', '--with-parent'];
  const planted = spawn(process.execPath, args, { stdio: ['pipe', 'ignore', 'ignore'] });
  t.teardown(() => planted.kill('SIGKILL'));
  const exited = once(planted, 'exit');
  await untilAnswered(() => client.get('key'));

  // The first write makes the node the key's owner, so the second one reaches the bug.
  await client.put('key', KEPT, { timeoutMs: 30_000 });
  const abort = new AbortController();
  const refused = t.throwsAsync(client.put('key', REFUSED, { timeoutMs: 30_000, signal: abort.signal }));
  t.deepEqual(await exited, [NODE_EXIT.crashed, null]);
  abort.abort();
  await refused;

  const lastLine = readFileSync(join(folder, 'node.log'), 'utf8').trimEnd().split('\n').at(-1)!;
  t.like(JSON.parse(lastLine), {
    level: 'error',
    msg: 'An internal check failed; the node is exiting',
    error: { invariant: 'one-state-per-ballot', facts: { key: 'key' } },
  });
  t.regex(lastLine, /start the node again/);
  t.true(filesWith(folder, KEPT).includes('001.log'));
  t.false(filesWith(folder, KEPT).includes('node.log'));
  t.deepEqual(filesWith(folder, REFUSED), []);

  await cluster.restart('n1');
  t.is((await untilAnswered(() => client.get('key'))).value, KEPT);
});
