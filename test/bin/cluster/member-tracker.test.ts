import test from 'ava';
import { MemberTracker, type MembershipReply } from '../../../src/bin/cluster/member-tracker.js';

function reply(node: string, epoch: number, hosts: Record<string, string>, ...reached: string[]): MembershipReply {
  const addresses = Object.fromEntries(
    Object.entries(hosts).map(([id, address]) => [id, { address, clients: `proxy-${address}`, http: '' }]),
  );
  return {
    cluster: 'test',
    node,
    members: { epoch, addresses },
    peers: reached.map((id) => ({ id, reachable: true })),
  };
}

/** Returns a function that takes the replies by address, and returns each member's route. */
function tracking(...seeds: string[]) {
  let network: Record<string, MembershipReply> = {};
  const tracker = new MemberTracker(
    async (address) => network[address],
    ({ address, clients }) => [address, clients],
  );
  return async (replies: typeof network): Promise<string | undefined> => {
    network = replies;
    return (await tracker.refresh(seeds))?.members.map(({ id, route }) => `${id}@${route}`).join(' ');
  };
}

const PAIR = { n1: 'a', n2: 'b' };

test('the highest epoch decides the members, also after its nodes fall silent', async (t) => {
  const routes = tracking('a');
  t.is(await routes({}), undefined);
  t.is(await routes({ a: reply('n1', 1, PAIR), b: reply('n2', 2, { n10: 'c', n2: 'b' }) }), 'n2@b n10@c');
  t.is(await routes({ a: reply('n1', 1, PAIR) }), 'n2@b n10@c');
  t.is(await routes({}), 'n2@b n10@c');
  t.is(await routes({ c: reply('n10', 3, { n10: 'c' }) }), 'n10@c');
});

test('a moved node is found through a connected peer, and an outdated peer does not move it back', async (t) => {
  const routes = tracking('a');
  const outdated = reply('n1', 1, { ...PAIR, n3: 'c' });
  t.is(await routes({ a: outdated, b: reply('n2', 1, { ...PAIR, n3: 'd' }, 'n3') }), 'n1@a n2@b n3@d');
  t.is(await routes({ a: outdated }), 'n1@a n2@b n3@d');
});

test('a proxy or a tunnel is used only until the direct address has answered', async (t) => {
  const routes = tracking('tunnel');
  const indirect = { tunnel: reply('n1', 1, PAIR), 'proxy-b': reply('n2', 1, PAIR) };
  t.is(await routes(indirect), 'n1@tunnel n2@proxy-b');
  t.is(await routes({ ...indirect, b: reply('n2', 1, PAIR) }), 'n1@tunnel n2@b');
  t.is(await routes(indirect), 'n1@tunnel n2@b');
});

test("another cluster at a member's address is ignored", async (t) => {
  const routes = tracking('a');
  await routes({ a: reply('n1', 1, PAIR) });
  t.is(await routes({ a: { ...reply('n1', 9, { n1: 'x' }), cluster: 'other' } }), 'n1@a n2@b');
});

test('a node that was started but never added is not a member', async (t) => {
  const replies = { c: reply('n3', 0, { ...PAIR, n3: 'c' }), a: reply('n1', 0, PAIR, 'n2') };
  t.is(await tracking('c', 'a')(replies), 'n1@a n2@b');
});
