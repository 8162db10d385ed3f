import { CounterfactualLog } from '../../../../src/core/live/counterfactual-log.js';
import type { LiveSample } from '../../../../src/core/live/live-sample.js';
import { RequestCounters } from '../../../../src/core/live/request-counters.js';
import { Watchers, type LiveWatcher } from '../../../../src/core/live/watchers.js';

const stale = { latencyMs: 5, stale: { versions: 2, ms: 30 }, repairs: true };

/** Returns the results of sampling the same read and write `count` times. */
export function sampledTimes(count: number): Pick<LiveSample, 'counterfactual' | 'staleness'> {
  const log = new CounterfactualLog(() => 0.5);
  const levels = { ONE: { ...stale, latencyMs: 1 }, QUORUM: { ...stale, stale: undefined }, ALL: undefined };
  const replicas = [{ node: 'n1', answer: stale }];
  for (let index = 0; index < count; index += 1) {
    log.addRead({ levels, replicas, actual: undefined, lastWrite: undefined }, undefined, 0);
    log.addWrite({ ONE: 1, QUORUM: 3, ALL: undefined }, 0);
  }
  return log.sample(0.01, 0);
}

/** Returns a sample with every field populated. */
export function sampleOf(sequence: number, fields: Partial<LiveSample> = {}): LiveSample {
  const log = new RequestCounters();
  const error = { code: 'UNAVAILABLE', message: 'no', definite: true, retryable: true } as const;
  log.add('get', 'QUORUM', { kind: 'error', error }, 0.001, true);
  log.add('put', 'ONE', { kind: 'keys', records: [], more: false } as never, 0.002, true);
  log.checked('ONE', true);
  return {
    cluster: 'test',
    node: 'n1',
    incarnation: '00000000000000aa',
    sequence,
    atMs: 1_700_000_000_000 + sequence * 1_000,
    seconds: 1,
    uptimeSeconds: sequence,
    ready: true,
    inFlightRequests: 3,
    policy: { policy: 'PA/EL', epoch: 2, settled: true, settlingProgress: 1, defaultLevel: 'ONE' },
    levels: log.second(1),
    transactions: log.transactions(1),
    ...sampledTimes(1),
    links: [
      {
        peer: 'n2',
        state: 'alive',
        phi: 0.25,
        heardMsAgo: 40,
        roundTripMs: 0.5,
        clockOffsetMs: -0.125,
        queuedBytes: 10,
      },
      { peer: 'n3', state: 'dead', queuedBytes: 0 },
    ],
    hints: [{ target: 'n3', kept: 7, keptBytes: 700 }],
    repair: { comparing: 'n2', progress: 0.5, comparisons: 4, mended: 5, hintsDelivered: 6 },
    conflicts: { kept: 1, recorded: 2, recordedNow: 1 },
    ...fields,
  };
}

/** A live statistics source whose samples the test publishes manually. */
export class FakeLive extends Watchers {
  room = 10;

  override watch(watcher: LiveWatcher): (() => void) | undefined {
    return this.count < this.room ? super.watch(watcher) : undefined;
  }
}
