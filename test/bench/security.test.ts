import test from 'ava';
import { SECURITY_MODES, measureSecurity, securityLines } from '../../bench/measures/security.js';

test('clusters with permissions and with TLS are compared with an unsecured cluster', async (t) => {
  const measured = await measureSecurity(
    { seconds: 0.5, warmup: 0.5, nodes: 1, replicas: undefined, policy: undefined },
    1,
  );
  t.deepEqual(
    measured.rows.map(({ guard }) => guard),
    [...SECURITY_MODES],
  );
  t.true(measured.rows.every(({ opsPerSecond, share }) => opsPerSecond > 0 && share > 0));
  t.is(securityLines(measured).length, 1 + SECURITY_MODES.length);
});
