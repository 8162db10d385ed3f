/** Runs the `full-disk` scenario on real processes. Each step lasts until it has had its effect. */
import test from 'ava';
import { pairOperations, type Operation } from '../../chaos/checkers/operation.js';
import { findScenario, renderVerdicts, runScenario, type RunWatcher } from '../../chaos/index.js';
import { historyTimeMs } from '../../chaos/history-writer.js';
import { scaleToDuration } from '../../chaos/scenario/scenario.js';
import { until } from '../until.js';
import { pacedByProgress } from './paced-by-progress.js';

const RUN = { policy: 'PC/EC', seed: 7, pauseMs: 30, toxiproxy: 'embedded' } as const;

type Expected = Readonly<Record<string, (one: Operation) => boolean>>;

const isRefused = ({ kind, outcome, code }: Operation): boolean =>
  kind === 'create' && outcome === 'fail' && code === 'OVERLOADED';
/** A create always adds data, and needs a majority. */
const creates = ({ kind, outcome }: Operation): boolean => kind === 'create' && outcome === 'ok';

const WITH_SPACE: Expected = { 'a create succeeds': creates };
const ALL_FULL: Expected = {
  'a create is refused': isRefused,
  'a read succeeds': ({ kind, outcome }) => kind === 'get' && outcome === 'ok',
  'a delete succeeds': ({ kind, outcome }) => kind === 'delete' && outcome === 'ok',
};

test('full-disk: writes are refused while reads and deletes continue, and then resume', async (t) => {
  t.timeout(300_000);
  const paced = pacedByProgress();
  const fullDisks: number[] = [];
  const watcher: RunWatcher = {
    ...paced,
    async beforeAdvance(spans, history) {
      await paced.beforeAdvance!(spans, history);
      // A step that has just ended may still be healing.
      if (fullDisks.includes(3)) await until(() => spans.every(({ toMs }) => toMs !== undefined));
      const full = spans.filter(({ toMs }) => toMs === undefined).length;
      fullDisks.push(full);
      // A node learns of its peers' disks shortly after they fill.
      const refusesAt = (node: string): boolean =>
        pairOperations(history).some((one) => one.process.startsWith(node) && isRefused(one));
      if (full === 3) await until(() => ['n1', 'n2', 'n3'].every(refusesAt));
      const sinceMs = historyTimeMs();
      const since = (): Operation[] => pairOperations(history).filter(({ startMs }) => startMs > sinceMs);
      for (const [what, matches] of Object.entries(full === 3 ? ALL_FULL : WITH_SPACE))
        await until(() => since().some(matches), `${what} with ${full} full disks`);
      if (full === 3) t.deepEqual(since().filter(creates), []);
    },
  };
  const { result, spans } = await runScenario(scaleToDuration(await findScenario('full-disk'), 3), { ...RUN, watcher });
  t.is(result.verdict, 'valid', renderVerdicts(result));
  t.deepEqual(fullDisks, [0, 1, 3, 0]);
  t.deepEqual(
    spans.flatMap(({ problem }) => problem ?? []),
    [],
  );
});
