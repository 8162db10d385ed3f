/** A replica that does not reply may hold a newer write, so a read that it missed must not count as fresh. */
import test from 'ava';
import { buildClusterStats } from '../../../src/core/live/cluster-stats.js';
import { CounterfactualLog } from '../../../src/core/live/counterfactual-log.js';
import { CounterfactualRead } from '../../../src/core/live/counterfactual-read.js';
import type { LiveSample } from '../../../src/core/live/live-sample.js';
import { NO_VERSION } from '../../../src/core/register/version.js';
import { sampleOf } from '../../adapters/grpc/admin/fake-live.js';

const REPLICAS = ['n1', 'n2', 'n3'];
const CUT = [{ peer: 'n3', state: 'dead', queuedBytes: 0 }] as const;
const HELD = { accepted: NO_VERSION, version: NO_VERSION, lww: false, isAbsent: true };

function logWithRepliesFrom(nodes: readonly string[]): CounterfactualLog {
  const actual = { level: 'ONE', begunAt: 0, held: HELD } as const;
  const read = new CounterfactualRead({ self: 'n1', replicas: REPLICAS, begunAt: 0 });
  for (const node of nodes) read.onHeld(node, HELD, 1);
  const log = new CounterfactualLog(() => 0.5);
  log.addRead(
    read.observe(actual),
    REPLICAS.map((node) => ({ node, there: 1, back: 1 })),
    0,
  );
  return log;
}

function merged(...samples: readonly Partial<LiveSample>[]) {
  return buildClusterStats(
    samples.map((fields) => ({ address: 'host:1', node: 'n1', sample: sampleOf(1, { links: [], ...fields }) })),
  );
}

test('staleness is known if every replica replied', (t) => {
  const { counterfactual, staleness } = merged(logWithRepliesFrom(REPLICAS).sample(1, 0));
  t.is(counterfactual.levels[0]!.reads.staleShare, 0);
  t.like(staleness[0], { predicted: 0, measured: 0 });
});

test('a node reports neither a stale share nor a prediction while a replica does not reply', (t) => {
  const log = logWithRepliesFrom(['n1', 'n2']);
  const { counterfactual, staleness } = log.sample(1, 0);
  t.like(counterfactual.levels[0]!.reads, { answered: 1, staleShare: undefined });
  t.is(counterfactual.replicas[0]!.reads.staleShare, undefined);
  t.like(staleness[0], { predicted: undefined, measured: undefined });
  t.like(log.totals.actual.ONE, { fresh: 0, stale: 0, unverified: 1 });
});

test('one isolated node makes the staleness of the cluster unknown', (t) => {
  const live = merged(logWithRepliesFrom(REPLICAS).sample(1, 0), logWithRepliesFrom(['n1']).sample(1, 0));
  t.is(live.counterfactual.levels[0]!.reads.staleShare, undefined);
  t.is(live.staleness[0]!.predicted, undefined);
});

test('samples from before a partition do not describe staleness during it', (t) => {
  const live = merged({ ...logWithRepliesFrom(REPLICAS).sample(1, 0), links: CUT });
  t.is(live.counterfactual.levels[0]!.reads.staleShare, undefined);
});
