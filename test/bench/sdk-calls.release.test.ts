import test from 'ava';
import { measureSdkCalls, sdkCallLines } from '../../bench/measures/sdk-calls.js';

test('every SDK call is timed beside a plain one', async (t) => {
  const measured = await measureSdkCalls({ sizes: [200] });
  t.deepEqual(
    measured[0]!.rows.filter(({ perSecond }) => !(perSecond > 0)),
    [],
  );
  t.regex(sdkCallLines(measured).join('\n'), /`migrate`, building one index.*`put`.*\d\.\d\d/);
});
