import test from 'ava';
import { PeerWalPositions, NO_EPOCH } from '../../../src/node/peers/peer-wal-positions.js';

const LOG = 'a'.repeat(16);
const NEW_LOG = 'b'.repeat(16);
const process = (incarnation: string): { node: string; incarnation: string } => ({ node: 'n2', incarnation });
const end = (incarnation: string, position: number, log = LOG) => ({
  process: process(incarnation),
  log: { log, position },
});

function positionsOf(stored: ConstructorParameters<typeof PeerWalPositions>[1]): PeerWalPositions {
  return new PeerWalPositions('n1', stored, () => undefined);
}

test('a restarted peer is checked against the WAL position that it last reported', (t) => {
  const heard = positionsOf({});
  t.true(heard.met(end('1', 3)));
  heard.heard(process('1'), 9, 1);
  t.is(heard.lossEvidence(end('1', 3)), undefined, 'the WAL continues from the reported position');
  t.true(heard.met(end('2', 8)));
  t.regex(heard.lossEvidence(end('2', 8))!, /ended at entry 8 .* had seen entry 9/);
  heard.replaced('n2', NEW_LOG, 2);
  t.is(heard.lossEvidence(end('2', 8, NEW_LOG)), undefined, 'the cluster has registered the new WAL');
});

test('delayed frames from before a WAL replacement do not advance the new WAL position', (t) => {
  const heard = positionsOf({});
  heard.met(end('1', 3));
  heard.replaced('n2', NEW_LOG, 2);
  heard.heard(process('1'), 13, 1);
  heard.heard(process('1'), 13, NO_EPOCH);
  t.is(heard.lossEvidence(end('2', 8, NEW_LOG)), undefined);
});

test('positions apply to the new WAL once the peer has sent a frame in the new epoch', (t) => {
  const heard = positionsOf({});
  heard.met(end('1', 3));
  heard.replaced('n2', NEW_LOG, 2);
  heard.heard(process('1'), 9, 2);
  t.regex(heard.lossEvidence(end('2', 8, NEW_LOG))!, /had seen entry 9/);
  heard.heard(process('1'), 13, NO_EPOCH);
  t.regex(heard.lossEvidence(end('2', 8, NEW_LOG))!, /had seen entry 13/);
});

test('a peer process is fenced off once a later process of the same node connects', (t) => {
  const heard = positionsOf({});
  heard.met(end('1', 3));
  heard.met(end('2', 3));
  t.false(heard.isPresent(process('1')));
  t.true(heard.isPresent(process('2')));
  t.false(heard.met(end('1', 3)), 'the old process cannot reconnect (scenario D19)');
});

test('changed peer WAL positions are persisted once, with the next commit', (t) => {
  const heard = positionsOf({});
  t.is(heard.unwritten(), undefined);
  heard.met(end('1', 3));
  const logs = heard.unwritten()!;
  t.is(heard.unwritten(), undefined);
  t.regex(positionsOf(logs).lossEvidence(end('2', 2))!, /had seen entry 3/);
});

test('a new WAL ID is persisted with its membership configuration before that takes effect', (t) => {
  const heard = positionsOf({});
  heard.met(end('1', 9));
  heard.unwritten();
  heard.expect(new Map([['n2', NEW_LOG]]));
  t.regex(
    heard.lossEvidence(end('2', 8, NEW_LOG))!,
    /last saw this node with a different disk/,
    'this process still uses the old configuration',
  );
  const afterCrash = positionsOf(heard.unwritten()!);
  t.is(afterCrash.lossEvidence(end('2', 8, NEW_LOG)), undefined);
  t.regex(afterCrash.lossEvidence(end('2', 9))!, /last saw this node with a different disk/);
});

test('a configuration that names an already known WAL keeps its recorded position', (t) => {
  const heard = positionsOf({});
  heard.met(end('1', 9));
  heard.expect(new Map([['n2', LOG]]));
  t.regex(positionsOf(heard.unwritten()!).lossEvidence(end('2', 8))!, /had seen entry 9/);
});
