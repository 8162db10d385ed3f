import { setTimeout as sleep } from 'node:timers/promises';
import test from 'ava';
import type { ProcessState } from '../../../chaos/faults/fault.js';
import { StepPlayer } from '../../../chaos/run/step-player.js';
import type { Step } from '../../../chaos/scenario/scenario.js';
import type { SystemUnderTest } from '../../../chaos/system-under-test.js';
import { until } from '../../until.js';

const TWO_KILLS: readonly Step[] = [
  { line: 1, atMs: 0, forMs: 1, action: { kind: 'kill', node: 'n1' } },
  { line: 2, atMs: 2, forMs: 1, action: { kind: 'kill', node: 'n2' } },
];

/** Returns a cluster of two nodes that records its events. A start lasts until `startEnds` resolves. */
function recordingCluster(events: string[], startEnds: () => Promise<unknown>): SystemUnderTest {
  const states = new Map<string, ProcessState>();
  const processes = {
    state: (id: string) => states.get(id) ?? 'running',
    kill(id: string) {
      states.set(id, 'down');
      events.push(`${id} killed`);
      return Promise.resolve();
    },
    async start(id: string) {
      await startEnds();
      states.set(id, 'running');
      events.push(`${id} started`);
    },
  };
  return { targets: [{ id: 'n1' }, { id: 'n2' }], processes } as unknown as SystemUnderTest;
}

test('a paced scenario does not advance while a fault is being healed', async (t) => {
  const events: string[] = [];
  const cluster = recordingCluster(events, () => sleep(200));
  await new StepPlayer(cluster, undefined, () => Promise.resolve()).play(TWO_KILLS, 4);
  t.deepEqual(events, ['n1 killed', 'n1 started', 'n2 killed', 'n2 started']);
});

test('an unpaced scenario keeps its schedule while a fault is being healed', async (t) => {
  const events: string[] = [];
  const cluster = recordingCluster(events, () => until(() => events.includes('n2 killed')));
  await new StepPlayer(cluster).play(TWO_KILLS, 4);
  t.deepEqual(events.slice(0, 2), ['n1 killed', 'n2 killed']);
  t.deepEqual(events.slice(2).sort(), ['n1 started', 'n2 started']);
});
