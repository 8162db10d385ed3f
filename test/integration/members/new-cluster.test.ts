/** What the commands say while a new cluster waits for its last node. */
import test from 'ava';
import { SeparateFolders } from './separate-folders.js';

test('status, members and a call name the node that a new cluster waits for', async (t) => {
  const machines = await SeparateFolders.create(t, ['n1', 'n2']);
  await machines.start('n1').waitForOutput(/The node listens/);
  const reason = 'the node is waiting for n2, because a first start needs every member';

  const put = await machines.run('admin', 'put', 'key', 'value');
  t.regex(put.err, /waiting for n2.*tart or reconnect n2/);

  const status = await machines.run('admin', 'status');
  t.regex(status.out, /n1 +waiting /);
  t.true(status.err.includes(`n1: ${reason}`), status.err);
  t.like(JSON.parse((await machines.run('admin', 'status', '--json')).out), { nodes: [{ phase: 'asking', reason }] });

  const members = await machines.run('admin', 'members');
  t.true(members.out.includes(reason), members.out + members.err);
  t.notRegex(members.out, /wire version/);
});
