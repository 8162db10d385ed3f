import test from 'ava';
import { cpuMicrosOf, parseProcStat, parsePsTime, parseStolen } from '../../bench/process-cpu.js';

test('CPU time is parsed from /proc even if the process name contains spaces and parentheses', (t) => {
  const stat = '42 (a) b (c) S 1 42 42 0 -1 4194304 900 0 0 0 150 25 0 0 20 0 11 0 12345 0 0';
  t.is(parseProcStat(stat), 1_750_000);
  t.is(parseProcStat('nonsense'), null);
});

test('CPU time is parsed from every ps time format', (t) => {
  t.is(parsePsTime('  0:01.25\n'), 1_250_000);
  t.is(parsePsTime('00:01:05'), 65_000_000);
  t.is(parsePsTime('2-03:00:00'), (2 * 24 + 3) * 3_600_000_000);
  t.is(parsePsTime('?'), null);
});

test('the CPU time of a nonexistent process is null', (t) => {
  t.is(cpuMicrosOf(2 ** 30), null);
  t.true(cpuMicrosOf(process.pid)! > 0);
  t.true(cpuMicrosOf(process.ppid)! >= 0);
});

test('CPU steal time is parsed from the first line of /proc/stat', (t) => {
  t.is(parseStolen('cpu  10 0 20 30 4 0 5 67 0 0\ncpu0 5 0 10 15 2 0 2 33 0 0\n'), 670_000);
  t.is(parseStolen('cpu  10 0 20 30\n'), null);
});
