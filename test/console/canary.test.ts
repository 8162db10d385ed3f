import test from 'ava';
import { waitUntil } from '../../cluster/processes/wait.js';
import { judge } from '../../src/bin/console/connect-console.js';
import { Canary } from '../../src/console/canary.js';
import type { PinnedClient } from '../../src/console/ports.js';
import type { Guarantee } from '../../src/core/receipt.js';
import { receiptOf } from './scripted-cluster.js';

const WAIT_MS = 60_000;
const clock = { wallMs: () => Date.now(), monotonicMs: () => performance.now() };

/**
 * Creates a linearizability monitor with fake clients that either share one value or each keep their own. Every
 * response reports `guarantee`.
 */
function canaryOver(isShared: boolean, guarantee: Guarantee): Canary {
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
  return new Canary({ callers: ['n1', 'n2'].map(caller), judge, clock, random: Math.random });
}

async function judgedBy(canary: Canary, holds: () => boolean): Promise<boolean> {
  canary.start();
  const isSo = await waitUntil(() => {
    canary.judge();
    return holds();
  }, WAIT_MS);
  canary.stop();
  return isSo;
}

test('the linearizability monitor accepts clients that read and write one shared value', async (t) => {
  const canary = canaryOver(true, 'linearizable');
  t.true(await judgedBy(canary, () => canary.view().vouched >= 20));
  t.like(canary.view(), { claims: 'valid', plain: 'valid', failed: 0 });
});

test('the linearizability monitor detects diverging replicas that claim linearizability', async (t) => {
  const canary = canaryOver(false, 'linearizable');
  t.true(await judgedBy(canary, () => canary.view().claims === 'invalid'));
  t.truthy(canary.view().explanation);
});

test('diverging replicas that promise only eventual consistency are reported as non-linearizable, but not as breaking a promise', async (t) => {
  const canary = canaryOver(false, 'eventual');
  t.true(await judgedBy(canary, () => canary.view().plain === 'invalid'));
  t.is(canary.view().claims, 'idle');
});
