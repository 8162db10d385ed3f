import test from 'ava';
import { createAdminOperations } from '../../src/bin/console/admin-operations.js';
import { NO_BALLOT } from '../../src/core/register/ballot.js';
import type { Conflict, ConflictSide } from '../../src/core/repair/conflict-ledger.js';
import { HELLO, startWire } from '../adapters/transport-harness.js';

function deletion(time: number): ConflictSide {
  const version = { time, sub: 0, incarnation: '00000000000000aa', index: 0 };
  return { version, ballot: NO_BALLOT, encoding: 'bytes', value: null, valueBytes: 0 };
}

function report(key: string, node: string, seenAtMs: number, certain = false): Conflict {
  return { key, discarded: deletion(1), winner: deletion(2), certain, heldBy: [node], seenAt: seenAtMs * 1_000 };
}

test("the console merges the nodes' reports of a conflict, and lists the newest conflicts first", async (t) => {
  const ledgers = {
    n1: [report('a', 'n1', 4, true), report('b', 'n1', 1)],
    n2: [report('a', 'n2', 9), report('c', 'n2', 6)],
  };
  const nodes: { id: string; address: string }[] = [];
  for (const [id, ledger] of Object.entries(ledgers)) {
    const process = { ...HELLO.process, node: id };
    const { server, admin } = await startWire({ hello: () => ({ ...HELLO, process, nodes }) });
    t.teardown(() => server.stop());
    admin.ledger = ledger;
    nodes.push({ id, address: server.address });
  }
  const operator = createAdminOperations(nodes);
  t.teardown(() => operator.close());
  t.deepEqual(await operator.conflicts(2), {
    conflicts: [
      { key: 'c', atMs: 6, certainty: 'possible', lost: 'a deletion at n2', kept: 'a deletion' },
      { key: 'a', atMs: 4, certainty: 'certain', lost: 'a deletion at n1, n2', kept: 'a deletion' },
    ],
    count: 3,
  });
});
