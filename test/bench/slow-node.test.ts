import test from 'ava';
import { senderPortOf } from '../../bench/slow-node/etcd-links.js';
import { FAULTS, type FaultyNode } from '../../bench/slow-node/faults.js';
import { slowNodeLines } from '../../bench/slow-node/slow-node-table.js';
import { measureSlowNode, outcomeOf, stepsOf, subjectOf } from '../../bench/slow-node/slow-node.js';

const OPTIONS = { seconds: 0.2, warmup: 0, keys: 50, seed: 1, rate: 100 };
const withoutGo = (): { reason: string } => ({ reason: 'Go is not installed' });

test('without Go, Fulcrum is measured, the slow disk is skipped, and etcd is reported as missing', async (t) => {
  const measured = await measureSlowNode({ ...OPTIONS, faults: ['killed', 'slow-disk'] }, withoutGo);
  t.is(measured.rows.length, 1);
  t.deepEqual(measured.failures, ['etcd: Go is not installed. Pass --stores fulcrum to leave etcd out.']);
  const text = slowNodeLines(measured).join('\n');
  t.regex(text, /^\| killed +\| Fulcrum \|( +[\d.]+ \|){3} +\d+ of 20 \|/m);
  t.regex(text, /^- SKIPPED: slow-disk needs Go, .*: Go is not installed$/m);
});

test('etcd runs each fault on a follower and on the leader', (t) => {
  t.deepEqual(
    stepsOf(['healthy', 'frozen'], ['Fulcrum', 'etcd']).map((step) => `${step.fault} ${subjectOf(step)}`),
    ['healthy Fulcrum', 'healthy etcd', 'frozen Fulcrum', 'frozen etcd follower', 'frozen etcd leader'],
  );
});

test('a frozen or stuttering node is resumed when its fault ends', (t) => {
  for (const name of ['frozen', 'stutter'] as const) {
    const signals: string[] = [];
    const end = new AbortController();
    FAULTS[name].begin({ signal: (signal) => void signals.push(signal) } as FaultyNode, end.signal);
    end.abort();
    t.deepEqual(signals, ['SIGSTOP', 'SIGCONT'], name);
  }
});

test('a call without a latency counts as failed', (t) => {
  t.like(outcomeOf({ offered: 3, latenciesMs: [7, 2], errors: {} }), { calls: 3, failed: 1, latencyMs: { max: 7 } });
  t.like(outcomeOf({ offered: 3, latenciesMs: [], errors: {} }), { failed: 3, latencyMs: null });
});

test("the router finds the sender's port in a Raft request", (t) => {
  t.is(senderPortOf('GET /raft/stream/message/1 HTTP/1.1\r\nX-Peerurls: http://127.0.0.1:4001\r\n\r\n'), 4_001);
  t.is(senderPortOf('GET /version HTTP/1.1\r\nHost: 127.0.0.1:4002\r\n\r\n'), undefined);
});
