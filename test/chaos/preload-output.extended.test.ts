/** Test clusters start although a module that NODE_OPTIONS preloads prints in every child process. */
import test from 'ava';
import { startChaosCluster } from '../../chaos/index.js';
import { startCluster } from '../../cluster/index.js';

/** Prints text, JSON that resembles a report, and an unfinished line, and goes on printing. */
const PRELOAD = `
  const print = () => {
    for (const output of [process.stdout, process.stderr]) output.write('loaded\\n{"url":"x"}\\nnull\\nunfinished');
  };
  print();
  setInterval(print, 50).unref();`;

for (const [name, start] of Object.entries({
  startCluster: () => startCluster({ nodes: 1 }),
  startChaosCluster: () => startChaosCluster({ nodes: 1, toxiproxy: 'embedded' }),
}))
  test.serial(`${name} ignores what a preload prints`, async (t) => {
    const { NODE_OPTIONS: options = '' } = process.env;
    t.teardown(() => void (process.env['NODE_OPTIONS'] = options));
    process.env['NODE_OPTIONS'] = `${options} --import=data:text/javascript,${encodeURIComponent(PRELOAD)}`;
    const cluster = await start();
    t.teardown(() => cluster.stop());
    const client = await cluster.connect({ timeoutMs: 30_000 });
    await client.put('a', 1);
    t.is((await client.get('a')).value, 1);
  });
