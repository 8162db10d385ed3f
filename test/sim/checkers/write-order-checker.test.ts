/** The exception in invariant 13 covers one ballot of one key, and only while the floor is more than D ahead. */
import test from 'ava';
import { NO_BALLOT } from '../../../src/core/register/ballot.js';
import { makeOperation, type Operation } from '../../../src/core/register/operation.js';
import { versionOf } from '../../../src/core/register/version.js';
import type { Reply, Request } from '../../../src/core/requests/request.js';
import { RECEIPT } from '../../core/receipts.js';
import type { Durable } from '../cluster/durable.js';
import { WriteOrderChecker } from './write-order-checker.js';

const NOW = 1_700_000_000_000_000;
const at = (ms: number) => ({ ...NO_BALLOT, node: 'n1', time: NOW + ms * 1_000 });

/** Checks a write that is acknowledged with a ballot far before its operation ID. */
function check({ floorMs = 501, key = 'k', preparedMs = 600, form = 'consensus' } = {}): void {
  const checker = new WriteOrderChecker();
  const disk = { floor: at(floorMs), synced: () => undefined } as unknown as Durable;
  checker.prepared({ kind: 'prepare', key, ballot: at(preparedMs) }, disk, NOW);
  const operation = makeOperation(at(2_000), form as Operation['form'], { kind: 'delete', expect: null });
  const receipt = { ...RECEIPT, policy: 'PA/EC' };
  checker.answered(
    { kind: 'mutate', key: 'k', operation, idempotencyKey: null } as Request,
    { kind: 'mutated', accepted: at(600), version: versionOf(at(600), 0), receipt } as Reply,
  );
}

test('only a consensus write whose own ballot followed a floor in the future may have an old ballot', (t) => {
  t.notThrows(() => check());
  for (const other of [
    { floorMs: 500 },
    { key: 'other' },
    { preparedMs: 599 },
    { form: 'blind' },
    { form: 'lww' },
  ] as const)
    t.throws(() => check(other), { message: /would replace it/ }, JSON.stringify(other));
});
