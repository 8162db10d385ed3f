import test from 'ava';
import { displayStateOf } from '../../src/bin/console/node-faults.js';

function unreadyVoter(...reachable: boolean[]): string {
  const peers = reachable.map((is, at) => ({ id: `n${at + 2}`, reachable: is, roundTripMs: 1, clockOffsetMs: 0 }));
  return displayStateOf({ ready: false, phase: 'voting', joining: false, peers });
}

test('the console shows an unready voter as cut off only if it reaches no majority', (t) => {
  t.is(unreadyVoter(true, false), 'starting');
  t.is(unreadyVoter(false, false), 'not-ready');
});
