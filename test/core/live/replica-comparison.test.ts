import test from 'ava';
import { compareReplicas, type ReplicaAnswer, type ReportedCopy } from '../../../src/core/live/replica-comparison.js';

function copyOf(version: string, time: number, content: ReportedCopy['content'] = 'value'): ReportedCopy {
  return {
    content,
    version,
    value: 1,
    valueBytes: 1,
    ballot: { time, node: 'n1', incarnation: 'a', sub: 0 },
  };
}

function compared(...copies: readonly ReplicaAnswer['copy'][]): string {
  const { verdict, replicas } = compareReplicas(
    copies.map((copy, i) => ({ node: `n${i + 1}`, isLearner: false, copy })),
  );
  return `${verdict}: ${replicas.map(({ state }) => state).join(' ')}`;
}

test('the copy with the highest ballot is the newest', (t) => {
  t.is(compared(copyOf('b', 1), copyOf('a', 2), null), 'diverged: behind newest behind');
  t.is(compared(copyOf('a', 1), copyOf('b', 2, 'deleted')), 'diverged: behind newest');
});

test('one version under different ballots counts as agreement', (t) => {
  t.is(compared(copyOf('a', 1), copyOf('a', 2)), 'converged: newest newest');
});

test('a purged tombstone agrees with a deletion', (t) => {
  t.is(compared(null, copyOf('a', 2, 'deleted')), 'converged: newest newest');
});

test('a replica that did not report leaves agreement unknown, but not divergence', (t) => {
  t.is(compared(copyOf('a', 1), undefined), 'unknown: newest unknown');
  t.is(compared(copyOf('a', 1), null, undefined), 'diverged: newest behind unknown');
});
