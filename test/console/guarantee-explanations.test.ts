import test from 'ava';
import type { LevelMetrics } from '../../src/console/api.js';
import { LevelStats } from '../../src/console/level-stats.js';
import { expectedGuarantee, explainMissedGuarantee } from '../../src/console/guarantee-explanations.js';
import type { ErrorCode } from '../../src/core/errors.js';
import type { Policy } from '../../src/core/policy.js';
import type { Receipt } from '../../src/core/receipt.js';
import { receiptOf } from './scripted-cluster.js';

const SETTLED = { policy: 'PC/EC', settling: false } as const;

function figures(receipts: readonly Partial<Receipt>[], errors: readonly ErrorCode[] = []): LevelMetrics {
  const stats = new LevelStats();
  for (const receipt of receipts) stats.answered('n1', 'QUORUM', receiptOf(receipt), 1);
  for (const code of errors) stats.failed('n1', 'QUORUM', code);
  return stats.closeSecond(0).levels.QUORUM;
}

test('the console shows no warning for a consistency level whose requests received their usual guarantee', (t) => {
  t.deepEqual(explainMissedGuarantee('QUORUM', figures([]), SETTLED), []);
  t.deepEqual(explainMissedGuarantee('QUORUM', figures([{}, {}]), SETTLED), []);
  t.deepEqual(explainMissedGuarantee('ONE', figures([{ guarantee: 'eventual' }]), SETTLED), []);
  t.deepEqual(
    explainMissedGuarantee('ALL', figures([{ guarantee: 'quorum' }]), { policy: 'PA/EL', settling: false }),
    [],
  );
  t.is(expectedGuarantee('ALL', 'PC/EL'), 'quorum');
});

const AFTER_LWW_WRITE = { guarantee: 'quorum', afterLatencyWrite: true } as const;

test('weaker and stale responses after a partition are not attributed to writes at ONE', (t) => {
  const metrics = { ...figures([{}, AFTER_LWW_WRITE]), stale: 1 };
  for (const policy of ['PA/EC', 'PC/EC'] as const) {
    const text = explainMissedGuarantee('QUORUM', metrics, { policy, settling: false }).join(' ');
    t.regex(text, /last written without consensus.*missed a write/);
    t.notRegex(text, /ONE/);
  }
});

test('under PC/EC, writes at ONE are named as a cause of stale reads, but not of weaker receipts', (t) => {
  const metrics = { ...figures([AFTER_LWW_WRITE]), stale: 1 };
  const namesOne = (policy: Policy): boolean[] =>
    explainMissedGuarantee('QUORUM', metrics, { policy, settling: false, hasWritesAtOne: true }).map((reason) =>
      reason.includes('at ONE'),
    );
  t.deepEqual(namesOne('PA/EC'), [true, true]);
  t.deepEqual(namesOne('PC/EC'), [false, true]);
});

test('weaker receipts from a finished policy change are not attributed to earlier writes', (t) => {
  t.deepEqual(explainMissedGuarantee('QUORUM', figures([{}, { guarantee: 'quorum' }]), SETTLED), [
    'Some receipts reported a weaker guarantee, as they do during a policy change.',
  ]);
});

test('linearizable receipts that may diverge are explained', (t) => {
  const reasons = explainMissedGuarantee('QUORUM', figures([{ mayDiverge: true }]), {
    policy: 'PA/EC',
    settling: false,
  });
  t.regex(reasons.join(), /may have accepted other writes.*not counted as linearizable/);
});

test('degraded responses, policy changes and errors each have an explanation', (t) => {
  const degraded = figures([{ guarantee: 'eventual', degraded: true }]);
  t.regex(
    explainMissedGuarantee('QUORUM', degraded, { policy: 'PA/EC', settling: false }).join(),
    /^Too few replicas were reachable/,
  );
  const weak = figures([{ guarantee: 'quorum' }]);
  t.regex(
    explainMissedGuarantee('QUORUM', weak, { policy: 'PC/EC', settling: true }).join(),
    /^No receipt .* until the policy change/,
  );
  t.regex(
    explainMissedGuarantee('QUORUM', figures([{}], ['UNAVAILABLE']), SETTLED).join(),
    /^A node that cannot reach enough/,
  );
  t.is(explainMissedGuarantee('QUORUM', figures([{}], ['TIMEOUT', 'OUTCOME_UNKNOWN']), SETTLED).length, 1);
});
