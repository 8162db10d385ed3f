import test from 'ava';
import { WATCH_MISSES_MAX } from '../../../src/core/defaults.js';
import type { LiveSample } from '../../../src/core/live/live-sample.js';
import { Watchers } from '../../../src/core/live/watchers.js';

function watching() {
  const watchers = new Watchers();
  const state = { isDrained: true, told: 0, notices: [] as (string | undefined)[] };
  watchers.watch({
    isDrained: () => state.isDrained,
    onSample: () => (state.told += 1),
    onEnd: (notice) => state.notices.push(notice),
  });
  const notify = (): void => watchers.broadcast({} as LiveSample);
  return { watchers, state, tell: notify };
}

test('a slow subscriber skips samples and is eventually dropped', (t) => {
  const { watchers, state, tell } = watching();
  tell();
  t.is(state.told, 1);
  state.isDrained = false;
  for (let miss = 1; miss < WATCH_MISSES_MAX; miss += 1) tell();
  t.deepEqual([state.told, watchers.count, watchers.dropped], [1, 1, 0]);
  tell();
  t.deepEqual([state.told, watchers.count, watchers.dropped], [1, 0, 1]);
  t.regex(state.notices.join(), /missed 5 samples/);
});

test("catching up resets a subscriber's count of missed samples", (t) => {
  const { watchers, state, tell } = watching();
  state.isDrained = false;
  for (let miss = 1; miss < WATCH_MISSES_MAX; miss += 1) tell();
  state.isDrained = true;
  tell();
  t.is(state.told, 1);
  state.isDrained = false;
  tell();
  t.is(watchers.count, 1);
});
