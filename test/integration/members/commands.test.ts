/** The membership commands of the CLI: add, remove, replace and replicas. */
import test from 'ava';
import type { Members } from '../../../src/index.js';
import { cliIn, ownPorts, RunningCli, workFolder, type Finished } from '../cli/run-cli.js';
import { until } from '../../until.js';

const documentOf = ({ out }: Finished): unknown => JSON.parse(out);

test('the results of add, remove and replace survive a cluster restart', async (t) => {
  t.timeout(300_000);
  const fulcrum = cliIn(await workFolder(t));
  const done = async (...args: readonly string[]): Promise<Finished> => {
    const finished = await fulcrum(...args);
    t.is(finished.code, 0, `${args.join(' ')}: ${finished.err} ${finished.out}`);
    return finished;
  };
  const members = async (): Promise<string[]> => {
    const { nodes } = documentOf(await done('members', '--json')) as Members;
    return nodes.map(({ id, state }) => `${id} ${state}`);
  };
  await done('up', '--detach', ...(await ownPorts()));
  await done('put', 'greeting', 'hello');
  const isKept = async (): Promise<boolean> => t.regex((await done('get', 'greeting')).out, /hello/);

  t.like(documentOf(await done('add', '--json')), { node: 'n4', replicas: 3, wanted: null });
  t.deepEqual(await members(), ['n1 voting', 'n2 voting', 'n3 voting', 'n4 voting']);
  t.regex((await done('remove', 'n1')).out, /n1 was removed from the cluster/);
  t.deepEqual(await members(), ['n2 voting', 'n3 voting', 'n4 voting']);
  await isKept();

  const tooMany = await fulcrum('replicas', '5');
  t.is(tooMany.code, 2);
  t.regex(tooMany.err, /5 replicas of each key need as many nodes, but the cluster has 3: add a node first/);

  t.regex((await done('remove', 'n9')).out, /Node n9 is not a member of the cluster/);

  await done('kill', 'n3');
  t.regex((await done('replace', 'n3')).out, /n3 recovered its data from the other replicas/);
  t.deepEqual(await members(), ['n2 voting', 'n3 voting', 'n4 voting']);
  await isKept();

  await done('down');
  await done('up', '--detach');
  t.deepEqual(await members(), ['n2 voting', 'n3 voting', 'n4 voting']);
  await isKept();
});

test.serial('a membership change continues after Ctrl-C, and its command can be repeated', async (t) => {
  t.timeout(300_000);
  const folder = await workFolder(t);
  const fulcrum = cliIn(folder);
  const members = async (): Promise<Members> => documentOf(await fulcrum('members', '--json')) as Members;
  t.is((await fulcrum('up', '--detach', '--nodes', '4', '--replicas', '3', ...(await ownPorts()))).code, 0);
  await fulcrum('put', 'greeting', 'hello');
  // Rebalancing needs all nodes, so killing one keeps the command waiting.
  await fulcrum('kill', 'n4');
  const asking = new RunningCli(folder, ['replicas', '4']);
  await until(async () => (await members()).wanted !== null);
  asking.child.kill('SIGINT');
  t.not((await asking.finished).code, 0);

  await fulcrum('restart', 'n4');
  await until(async () => (await members()).replicas === 4);
  const again = await fulcrum('replicas', '4');
  t.is(again.code, 0, again.err);
  t.like(await members(), { replicas: 4, wanted: null });
  t.like(documentOf(await fulcrum('get', 'greeting', '--level', 'ALL', '--json')), { receipt: { acks: 4 } });
});
