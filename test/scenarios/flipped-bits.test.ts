/** Runs the `flipped-bits` scenario on real processes, and checks that its faults have an effect. */
import test from 'ava';
import { findScenario, renderVerdicts, runScenario, type RunWatcher } from '../../chaos/index.js';
import { scaleToDuration } from '../../chaos/scenario/scenario.js';
import { until } from '../until.js';
import { pacedByProgress } from './paced-by-progress.js';

const RUN = { policy: 'PC/EC', seed: 7, pauseMs: 30, toxiproxy: 'embedded' } as const;

test('flipped-bits: every node is damaged, the damage is repaired and all guarantees hold', async (t) => {
  t.timeout(300_000);
  const paced = pacedByProgress();
  const watcher: RunWatcher = {
    ...paced,
    async beforeAdvance(spans, history) {
      const written = (): number =>
        history.filter(({ type, kind, key }) => type === 'ok' && kind === 'put' && key.startsWith('large')).length;
      await until(() => written() >= 100, 'the large values are written');
      await paced.beforeAdvance!(spans, history);
    },
  };
  const { result, spans } = await runScenario(scaleToDuration(await findScenario('flipped-bits'), 4), {
    ...RUN,
    watcher,
  });
  t.is(result.verdict, 'valid', renderVerdicts(result));
  t.deepEqual(
    spans.flatMap(({ problem }) => problem ?? []),
    [],
  );
  const effects = spans.flatMap(({ effect }) => effect ?? []);
  t.log(effects);
  t.is(effects.length, 3);
  for (const effect of effects)
    t.regex(effect, /^[1-9]\d* bits? flipped on n\d.*a scrub (repaired (\d+) of \2 |found no damage)/);
  // n3 keeps its cache, so no read meets its damage before the scrub does.
  t.regex(effects[2]!, /on n3.*repaired [1-9]/);
});
