import test from 'ava';
import { checkConsoleHistory } from '../../src/bin/console/connect-console.js';
import type { CanaryView } from '../../src/console/api.js';
import { Canary } from '../../src/console/canary.js';
import type { PinnedClient } from '../../src/console/ports.js';
import type { Guarantee } from '../../src/core/receipt.js';
import { FakeClock } from '../client/fake-clock.js';
import { Prng } from '../sim/plan/prng.js';
import { receiptOf } from './scripted-cluster.js';
import { consoleClockOf } from './virtual-clock.js';

/**
 * Runs a linearizability monitor for five seconds, with fake clients that either share one value or each keep their
 * own. Every response reports `guarantee`.
 */
async function verdictOver(isShared: boolean, guarantee: Guarantee): Promise<CanaryView> {
  const shared = { value: undefined as unknown };
  const caller = (node: string): PinnedClient => {
    const register = isShared ? shared : { value: undefined as unknown };
    return {
      node,
      get: async () => {
        const version = register.value as string | undefined;
        return { value: register.value, version, receipt: receiptOf({ guarantee, version }) };
      },
      put: async (_, value) => {
        const version = String(value);
        register.value = value;
        return { version, receipt: receiptOf({ operation: 'put', guarantee, version }) };
      },
    };
  };
  const [clock, random] = [new FakeClock(), new Prng(1, 'canary')];
  const canary = new Canary({
    callers: ['n1', 'n2'].map(caller),
    judge: checkConsoleHistory,
    clock: consoleClockOf(clock),
    random: () => random.unit(),
  });
  canary.start();
  await clock.pass(5_000);
  canary.judge();
  return canary.view();
}

test('the linearizability monitor accepts clients that read and write one shared value', async (t) => {
  const view = await verdictOver(true, 'linearizable');
  t.true(view.vouched >= 20);
  t.like(view, { claims: 'valid', plain: 'valid', failed: 0 });
});

test('the linearizability monitor detects diverging replicas that claim linearizability', async (t) => {
  const { claims, explanation } = await verdictOver(false, 'linearizable');
  t.is(claims, 'invalid');
  t.truthy(explanation);
});

test('diverging replicas that promise only eventual consistency are reported as non-linearizable, but not as breaking a promise', async (t) => {
  t.like(await verdictOver(false, 'eventual'), { plain: 'invalid', claims: 'idle' });
});
