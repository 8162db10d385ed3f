import test from 'ava';
import { NO_BALLOT } from '../../../src/core/register/ballot.js';
import { RequestCounters } from '../../../src/core/live/request-counters.js';
import { NO_VERSION } from '../../../src/core/register/version.js';
import { ReceiptShapeCache } from '../../../src/core/receipt.js';
import type { Reply } from '../../../src/core/requests/request.js';
import { timeout } from '../../../src/core/requests/refusals.js';
import { LATENCY_BOUNDS_SECONDS } from '../../../src/core/live/node-stats.js';

const shapes = new ReceiptShapeCache('PA/EL', 'n1');

function served(degraded: boolean): Reply {
  const receipt = shapes.of(['n1', 'n2', 'n3'], {
    operation: 'get',
    level: degraded ? 'QUORUM' : 'ONE',
    guarantee: 'eventual',
    required: degraded ? 2 : 1,
    answered: 1,
    unreachable: 0,
    durableCopies: 1,
    rounds: 0,
    degraded,
  });
  return {
    kind: 'value',
    value: null,
    encoding: 'bytes',
    version: NO_VERSION,
    accepted: NO_BALLOT,
    receipt,
    serverMicros: 1,
  };
}

const ok = served(false);

test('requests are counted by operation, level and outcome', (t) => {
  const log = new RequestCounters();
  log.add('get', 'ONE', ok, 0.001, true);
  log.add('get', 'ONE', ok, 0.002, true);
  log.add('get', 'QUORUM', ok, 0.001, true);
  log.add('put', 'ONE', ok, 0.001, true);
  log.add('get', 'ONE', timeout('too late'), 1, true);
  log.add('get', 'ONE', ok, 0.001, true);
  t.deepEqual(
    log.stats().map(({ operation, level, outcome, count }) => [operation, level, outcome, count]),
    [
      ['get', 'ONE', 'ok', 3],
      ['get', 'QUORUM', 'ok', 1],
      ['put', 'ONE', 'ok', 1],
      ['get', 'ONE', 'TIMEOUT', 1],
    ],
  );
});

test('a latency is counted in the first bucket that fits, or in the overflow bucket', (t) => {
  const log = new RequestCounters();
  const [first, second] = LATENCY_BOUNDS_SECONDS;
  for (const seconds of [0, first, first + 1e-9, second, 1_000]) log.add('get', 'ONE', ok, seconds, true);
  const [stats] = log.stats();
  const buckets = [2, 2, ...LATENCY_BOUNDS_SECONDS.slice(2).map(() => 0), 1];
  t.deepEqual([...(stats?.buckets ?? [])], buckets);
  t.is(stats?.secondsSum, first + (first + 1e-9) + second + 1_000);
});

test('degraded requests are counted separately', (t) => {
  const log = new RequestCounters();
  log.add('get', 'QUORUM', served(true), 0.001, true);
  log.add('get', 'QUORUM', ok, 0.001, true);
  log.add('get', 'QUORUM', timeout('too late'), 1, true);
  t.deepEqual(
    log.stats().map(({ outcome, count, degraded }) => [outcome, count, degraded]),
    [
      ['ok', 2, 1],
      ['TIMEOUT', 1, 0],
    ],
  );
});

test('per-second counters cover client requests and reset each second', (t) => {
  const log = new RequestCounters();
  log.add('get', 'ONE', ok, 0.001, true);
  log.add('get', 'ONE', ok, 0.001, false);
  log.add('get', 'ONE', timeout('too late'), 1, true);
  log.add('put', 'ONE', ok, 0.001, true);
  log.add('delete', 'ONE', ok, 0.001, true);
  log.checked('ONE', true);
  const [one] = log.second(2);
  t.like(one?.reads, { count: 1, perSecond: 0.5, errors: { TIMEOUT: 1 }, checked: 1, stale: 1 });
  t.like(one?.writes, { count: 2, errors: {} });
  log.next();
  t.like(log.second(1)[0]?.reads, { count: 0, errors: {}, checked: 0, stale: 0 });
  t.is(log.stats()[0]?.count, 2);
});

test('failed puts and deletes with the same error code are added up', (t) => {
  const counters = new RequestCounters();
  const error = { code: 'UNAVAILABLE', message: 'no', definite: true, retryable: true } as const;
  for (const operation of ['put', 'delete'] as const) counters.add(operation, 'ONE', { kind: 'error', error }, 0, true);
  t.deepEqual(counters.second(1)[0]!.writes.errors, { UNAVAILABLE: 2 });
});
