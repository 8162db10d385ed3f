import test from 'ava';
import { HeardLogs, NO_EPOCH } from '../../../src/node/peers/heard-logs.js';

const LOG = 'a'.repeat(16);
const NEW_LOG = 'b'.repeat(16);
const process = (incarnation: string): { node: string; incarnation: string } => ({ node: 'n2', incarnation });
const end = (incarnation: string, position: number, log = LOG) => ({
  process: process(incarnation),
  log: { log, position },
});

test('what a process has said of its log is held against the next one', (t) => {
  const heard = new HeardLogs('n1', {});
  t.true(heard.met(end('1', 3)));
  heard.heard(process('1'), 9, 1);
  t.is(heard.doubt(end('1', 3)), undefined, 'it goes on from where it was');
  t.true(heard.met(end('2', 8)));
  t.regex(heard.doubt(end('2', 8))!, /ended at entry 8 .* had heard of entry 9/);
  heard.replaced('n2', NEW_LOG, 2);
  t.is(heard.doubt(end('2', 8, NEW_LOG)), undefined, 'the cluster has taken its new log');
});

test('late frames from before a log was replaced say nothing of the new one', (t) => {
  const heard = new HeardLogs('n1', {});
  heard.met(end('1', 3));
  heard.replaced('n2', NEW_LOG, 2);
  heard.heard(process('1'), 13, 1);
  heard.heard(process('1'), 13, NO_EPOCH);
  t.is(heard.doubt(end('2', 8, NEW_LOG)), undefined);
});

test('once a process has shown that it outlived the old log, all that it says is of the new one', (t) => {
  const heard = new HeardLogs('n1', {});
  heard.met(end('1', 3));
  heard.replaced('n2', NEW_LOG, 2);
  heard.heard(process('1'), 9, 2);
  t.regex(heard.doubt(end('2', 8, NEW_LOG))!, /had heard of entry 9/);
  heard.heard(process('1'), 13, NO_EPOCH);
  t.regex(heard.doubt(end('2', 8, NEW_LOG))!, /had heard of entry 13/);
});

test('a process counts no more once a later one of its node was met', (t) => {
  const heard = new HeardLogs('n1', {});
  heard.met(end('1', 3));
  heard.met(end('2', 3));
  t.false(heard.isPresent(process('1')));
  t.true(heard.isPresent(process('2')));
  t.false(heard.met(end('1', 3)), 'D19: nor does it come back');
});

test('what was heard is written along with the next commit, once', (t) => {
  const heard = new HeardLogs('n1', {});
  t.is(heard.unwritten(), undefined);
  heard.met(end('1', 3));
  const logs = heard.unwritten()!;
  t.is(heard.unwritten(), undefined);
  t.regex(new HeardLogs('n1', logs).doubt(end('2', 2))!, /had heard of entry 3/);
});

test('a log that new seats name is written with them, before they count', (t) => {
  const heard = new HeardLogs('n1', {});
  heard.met(end('1', 9));
  heard.unwritten();
  heard.expect(new Map([['n2', NEW_LOG]]));
  t.regex(
    heard.doubt(end('2', 8, NEW_LOG))!,
    /last saw it with a different disk/,
    'this process still goes by the older ones',
  );
  const afterCrash = new HeardLogs('n1', heard.unwritten()!);
  t.is(afterCrash.doubt(end('2', 8, NEW_LOG)), undefined);
  t.regex(afterCrash.doubt(end('2', 9))!, /last saw it with a different disk/);
});

test('seats that name the log that is known take nothing from what was heard of it', (t) => {
  const heard = new HeardLogs('n1', {});
  heard.met(end('1', 9));
  heard.expect(new Map([['n2', LOG]]));
  t.regex(new HeardLogs('n1', heard.unwritten()!).doubt(end('2', 8))!, /had heard of entry 9/);
});
