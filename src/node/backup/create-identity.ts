import { TOTAL_TIMEOUT_MS } from '../../core/defaults.js';
import { encodeIdentity, IDENTITY_KEY } from '../../core/members/cluster-identity.js';
import { makeOperation } from '../../core/register/operation.js';
import type { TransactionDeps } from '../transaction/attempts.js';

/** Gives the cluster a random identity, unless it has one. The caller reads the key to learn the outcome. */
export function createIdentity({ context, calls }: TransactionDeps, done: () => void): void {
  const value = encodeIdentity({ id: context.random.hex64(), restoredFrom: [] });
  const put = { kind: 'put', value, encoding: 'bytes', ttlMs: 0, expect: 'absent' } as const;
  const operation = makeOperation(calls.newId(IDENTITY_KEY), 'consensus', put);
  calls.write(IDENTITY_KEY, operation, context.clock.monotonicMs() + TOTAL_TIMEOUT_MS, done);
}
