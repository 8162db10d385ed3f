/** The figures of `fulcrum chaos sdk` depend on the machine, so this test checks only what must hold at any speed. */
import test from 'ava';
import type { ClientVariantResult } from '../../../chaos/sdk/compare.js';
import { FAILURE_CASES } from '../../../chaos/sdk/node-failure-cases.js';
import { cliIn, workFolder } from './run-cli.js';

test('chaos sdk compares three clients in each situation, and finds no violation', async (t) => {
  const { code, out, err } = await cliIn(await workFolder(t))('chaos', 'sdk', '--json');
  t.is(code, 0, out + err);
  const { sides, broken } = JSON.parse(out) as { sides: ClientVariantResult[]; broken: string[] };
  t.deepEqual(broken, []);
  t.deepEqual(
    sides.map(({ situation, resilience }) => [situation, resilience]),
    FAILURE_CASES.flatMap(({ name }) => ['off', 'breakers', 'on'].map((resilience) => [name, resilience])),
  );
  for (const { resilience, calls, hedges, breakersOpened } of sides) {
    t.true(calls > 0);
    if (resilience !== 'on') t.is(hedges, 0);
    if (resilience === 'off') t.is(breakersOpened, 0);
  }
  // Without breakers, every call for a key of the slow node times out there first. With them, only the calls before
  // the breaker opens and its probes do.
  const [without, withBreakers] = sides.filter(({ situation }) => situation === 'slow node');
  t.true(withBreakers!.breakersOpened > 0, out);
  t.true(withBreakers!.onTime > without!.onTime, out);
});
