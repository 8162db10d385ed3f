/** Makes a real node stutter with `fulcrum chaos`, and looks for it where an operator would. */
import { join } from 'node:path';
import test from 'ava';
import { isAlive, runningNode, runningStutter } from '../../../cluster/processes/run-file.js';
import type { SlowNode } from '../../../src/core/peers/slow-node.js';
import { until } from '../../until.js';
import { cliIn, ownPorts, workFolder } from './run-cli.js';

test.serial('chaos starts, lists and ends a stutter, and down stops a stuttering node', async (t) => {
  const folder = await workFolder(t);
  const fulcrum = cliIn(folder);
  const data = join(folder, '.fulcrum', 'n1');
  await fulcrum('up', '--detach', '--nodes', '1', ...(await ownPorts()));
  t.like(await fulcrum('chaos', 'stutter', 'n1', '--run', '1s'), { code: 2 });
  for (const end of [['resume', 'n1'], ['heal']]) {
    t.regex((await fulcrum('chaos', 'stutter', 'n1')).out, /^n1 runs for 20 of every 200 ms/);
    t.regex((await fulcrum('chaos', 'status')).out, /n1 running, runs for 20 of every 200 ms/);
    t.regex((await fulcrum('chaos', ...end)).out, /n1 resumed/);
    t.regex((await fulcrum('chaos', 'status')).out, /n1 running\n/);
  }
  const slowest = await fulcrum('chaos', 'stutter', 'n1', '--run', '1ms', '--period', '10s', '--json');
  t.like(JSON.parse(slowest.out), { node: 'n1', runMs: 1, periodMs: 10_000 });
  const processes = [runningNode(data)!, runningStutter(data)!];
  const down = await fulcrum('down');
  t.is(down.code, 0);
  t.notRegex(down.out + down.err, /killed/);
  t.deepEqual(processes.filter(isAlive), []);
});

test.serial('status, top and the metrics name a stuttering node, and status still exits with 0', async (t) => {
  const folder = await workFolder(t);
  const fulcrum = cliIn(folder);
  await fulcrum('up', '--detach', ...(await ownPorts()));
  const { address, http } = runningNode(join(folder, '.fulcrum', 'n1'))!;
  await fulcrum('chaos', 'stutter', 'n2');
  for (const command of [['status'], ['status', '--nodes', address], ['top', '--once']]) {
    // On a busy machine, the node can miss a timeout, which rightly changes its state and the exit code.
    const text = await until(async () => {
      const { code, out } = await fulcrum(...command);
      return code === 0 && /n2 .*ready, slow/.test(out) && out;
    });
    t.regex(text, /^n2 is slow \(\w+\): .+ Check /m);
    await until(async () => {
      const { slowNode } = JSON.parse((await fulcrum(...command, '--json')).out) as { slowNode?: SlowNode | null };
      return slowNode?.node === 'n2';
    });
  }
  await until(async () => /^fulcrum_slow_node\{peer="n2"/m.test(await (await fetch(`http://${http}/metrics`)).text()));
  await fulcrum('chaos', 'heal');
  await until(async () => /"slowNode": ?null/.test((await fulcrum('status', '--json')).out));
});
