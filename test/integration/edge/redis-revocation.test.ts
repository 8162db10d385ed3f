/** Both kinds of Redis endpoint follow changes to the cluster's users, also for commands that reach no node. */
import test from 'ava';
import { clusterWithRedisPort } from '../../../bench/measures/redis-endpoints.js';
import { randomFreePorts } from '../../../cluster/processes/ports.js';
import { RawRedis, replyText } from '../../edge/redis/raw-redis.js';
import { cliIn } from '../cli/run-cli.js';
import { startRedisProcess } from './redis-process.js';
import { until } from '../../until.js';

test('a token that is no longer valid cannot authenticate or run scripts', async (t) => {
  const [nodePort] = (await randomFreePorts(1)) as [number];
  const cluster = await clusterWithRedisPort(nodePort);
  t.teardown(() => cluster.stop());
  const ports = [nodePort, (await startRedisProcess(t, cluster)).port];
  const connect = (): Promise<RawRedis[]> =>
    Promise.all(ports.map((port) => until(() => RawRedis.connect(t, port).catch(() => undefined))));
  const user = async (...args: string[]): Promise<string | undefined> => {
    const { code, out, err } = await cliIn('.')('user', ...args, '--cluster', cluster.file);
    t.is(code, 0, err);
    return /ada:\S+/.exec(out)?.[0];
  };
  const eventually = async (connections: RawRedis[], line: string, reply: RegExp): Promise<void> => {
    for (const redis of connections)
      await until(async () => reply.test(replyText(await redis.say(line))), `${line}: ${reply}`);
  };
  const [anonymous, ada, inTransaction] = [await connect(), await connect(), await connect()];

  let token = await user('add', 'ada', '--read', 'a/');
  await eventually(anonymous, 'EVAL return(1) 0', /^-NOAUTH/);
  for (const action of ['rotate', 'remove']) {
    await eventually([...ada, ...inTransaction], `AUTH ${token}`, /^OK/);
    await eventually(ada, 'EVAL return(1) 0', /^1/);
    await eventually(inTransaction, 'MULTI', /^OK/);
    const next = await user(action, 'ada');
    for (const line of ['EVAL return(1) 0', 'SCRIPT FLUSH', 'INFO', 'GET a/1']) await eventually(ada, line, /^-NOAUTH/);
    await eventually(inTransaction, 'EXEC', /^-NOAUTH/);
    for (const line of [`AUTH ${token}`, `HELLO 2 AUTH default ${token}`])
      await eventually(await connect(), line, /^-WRONGPASS/);
    token = next;
  }
  await user('open');
  await eventually(anonymous, 'EVAL return(1) 0', /^1/);
});
