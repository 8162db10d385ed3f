import test from 'ava';
import { BusyKey } from './busy-key.js';

const CASES = [
  { title: 'a single put', puts: [0], lookUps: [] },
  { title: 'duplicates at one node', puts: [0, 0, 0], lookUps: [] },
  { title: 'duplicates at three nodes', puts: [0, 1, 2], lookUps: [] },
  { title: 'a put and its look-ups', puts: [0], lookUps: [0, 1] },
];

for (const { title, puts, lookUps } of CASES)
  test(`an idempotency key on a busy key yields one version for ${title}`, (t) => {
    for (const [seed, writers] of [16, 64].entries()) {
      const key = new BusyKey(seed, writers);
      for (const name of ['a', 'b']) {
        const replies = [...key.duplicates(name, puts, lookUps), ...key.duplicates(name, [2], [1])];
        const versions = replies.flatMap((reply) => (reply.kind === 'mutated' ? [JSON.stringify(reply.version)] : []));
        t.is(versions.length, puts.length + lookUps.length + 2, JSON.stringify(replies.filter((r) => 'error' in r)));
        t.is(new Set(versions).size, 1);
      }
    }
  });
