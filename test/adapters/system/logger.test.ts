import { closeSync, openSync } from 'node:fs';
import { mkdtemp, readFile, rm, stat, truncate } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'ava';
import { RateLimitedLog } from '../../../src/adapters/grpc/rate-limited-log.js';
import { createLogger } from '../../../src/adapters/system/logger.js';
import type { Clock } from '../../../src/ports/clock.js';
import { LOG_BYTES_MAX } from '../../../src/core/defaults.js';
import { FakeLog } from '../transport-harness.js';

test('an oversized log file is rotated without losing lines', async (t) => {
  const folder = await mkdtemp(join(tmpdir(), 'fulcrum-log-'));
  t.teardown(() => rm(folder, { recursive: true, force: true }));
  const file = join(folder, 'node.log');
  const descriptor = openSync(file, 'a', 0o600);
  t.teardown(() => closeSync(descriptor));
  const log = createLogger({ fields: {}, descriptor, file });
  log.info({}, 'the first line');
  const { size } = await stat(file);
  await truncate(file, LOG_BYTES_MAX + 1);
  log.info({}, 'the second line');
  log.info({}, 'the third line');
  const old = await readFile(`${file}.1`);
  t.is(old.length, LOG_BYTES_MAX + 1);
  t.regex(old.subarray(0, size).toString(), /the first line/);
  t.regex(await readFile(file, 'utf8'), /^\{.*the second line.*\n.*the third line.*\n$/);
  t.is((await stat(`${file}.1`)).mode & 0o777, 0o600);
});

test('a log line escapes the control characters that JSON allows', async (t) => {
  const folder = await mkdtemp(join(tmpdir(), 'fulcrum-log-'));
  t.teardown(() => rm(folder, { recursive: true, force: true }));
  const file = join(folder, 'node.log');
  const descriptor = openSync(file, 'a');
  t.teardown(() => closeSync(descriptor));
  createLogger({ fields: {}, descriptor }).info({ key: '\u009b\u202e' }, 'a line');
  t.regex(await readFile(file, 'utf8'), /"key":"\\u009b\\u202e".*\}\n$/);
});

test('the log is not rotated if the descriptor refers to a different file', async (t) => {
  const folder = await mkdtemp(join(tmpdir(), 'fulcrum-log-'));
  t.teardown(() => rm(folder, { recursive: true, force: true }));
  const descriptor = openSync(join(folder, 'elsewhere'), 'a');
  t.teardown(() => closeSync(descriptor));
  await truncate(join(folder, 'elsewhere'), LOG_BYTES_MAX + 1);
  createLogger({ fields: {}, descriptor, file: join(folder, 'node.log') }).info({}, 'a line');
  t.true((await stat(join(folder, 'elsewhere'))).size > LOG_BYTES_MAX + 1);
});

test('warnings are rate-limited per host, and suppressed lines are counted', (t) => {
  let nowMs = 0;
  const log = new FakeLog();
  const callers = new RateLimitedLog(log, { monotonicMs: () => nowMs } as Clock);
  // Different ports count as the same host.
  for (let port = 1_000; port < 2_000; port += 1) callers.warn(`10.0.0.1:${port}`, { reason: 'nonsense' }, 'Closed');
  t.is(log.lines.length, 5);
  callers.warn('10.0.0.2:1000', {}, 'Closed');
  t.is(log.lines.length, 6, 'another host has lines of its own');
  nowMs = 60_000;
  callers.warn('10.0.0.1:1', {}, 'Closed');
  t.regex(log.lines.at(-1)!, /"leftOut":995/);
});

test('the number of warnings stays bounded with 100,000 hosts', (t) => {
  const log = new FakeLog();
  const callers = new RateLimitedLog(log, { monotonicMs: () => 0 } as Clock);
  for (let host = 0; host < 100_000; host += 1) callers.warn(`host${host}:1`, {}, 'Closed');
  t.true(log.lines.length <= 1_005);
});
