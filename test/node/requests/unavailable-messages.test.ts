/** An UNAVAILABLE error states only causes that hold for the call, and only remedies that work for it. */
import test from 'ava';
import { LEVELS, type Level } from '../../../src/core/level.js';
import { POLICIES } from '../../../src/core/policy.js';
import { TestCluster, type Answer } from '../test-cluster.js';

type Call = (cluster: TestCluster, key: string, level: Level) => Answer;

/** Each call, under the name that an error may give it. */
const CALLS: Readonly<Record<string, Call>> = {
  'a read': (cluster, key, level) => cluster.get('n1', key, { level }),
  'a put': (cluster, key, level) => cluster.put('n1', key, 'v', { level }),
  'a delete': (cluster, key, level) => cluster.delete('n1', key, { level }),
  'a conditional write': (cluster, key, level) => cluster.put('n1', key, 'v', { level, expect: 'absent' }),
};
const MESSAGE =
  /^(.+) needs (\d) replicas of this key and (\d) can be reached; missing: (.+)\. Nothing was done\. Retry when (it is|they are) back(, or use QUORUM)?$/;

for (const policy of POLICIES)
  test(`${policy}: every refusal names its own cause, and offers QUORUM only if that succeeds`, (t) => {
    for (const gone of [['n3'], ['n2', 'n3']]) {
      const cluster = new TestCluster({ policy });
      cluster.written('n1', 'first', 'v', 'ALL');
      for (const node of gone) cluster.network.isolate(node);
      for (const [name, call] of Object.entries(CALLS))
        for (const level of LEVELS) {
          const key = `${name} at ${level}`;
          const reply = cluster.reply(call(cluster, key, level));
          if (reply.kind !== 'error' || reply.error.code !== 'UNAVAILABLE') continue;
          const { message } = reply.error;
          t.regex(message, MESSAGE, key);
          const [, subject, required, received, missing = '', , lowerLevel] = MESSAGE.exec(message) ?? [];
          t.is(subject, required === '3' ? level : policy.startsWith('PC') ? policy : name, message);
          t.deepEqual([Number(received), missing.split(', ').sort()], [3 - gone.length, gone], message);
          t.is(lowerLevel !== undefined, cluster.reply(call(cluster, key, 'QUORUM')).kind !== 'error', message);
        }
    }
  });

test('a plain put that began under PC/EC says so when a node under PA refuses it', (t) => {
  const cluster = new TestCluster({ policy: 'PA/EC' });
  for (const node of ['n2', 'n3']) cluster.network.isolate(node);
  const { message } = cluster.error(cluster.put('n1', 'k', 'v', { form: 'consensus' }));
  t.regex(message, /^a write that began under PC\/EC needs 2 replicas/);
});
