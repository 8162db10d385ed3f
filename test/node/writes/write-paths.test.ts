import test from 'ava';
import type { Level } from '../../../src/core/level.js';
import type { Policy } from '../../../src/core/policy.js';
import { ReceiptShapeCache } from '../../../src/core/receipt.js';
import type { DecidedOutcome } from '../../../src/core/register/mutation.js';
import type { ReplicationForm, Mutation } from '../../../src/core/register/operation.js';
import type { ConsensusPath, QueuedWrite } from '../../../src/node/requests/coordinator-context.js';
import { pathAfterQueue, pathOnArrival } from '../../../src/node/writes/write-paths.js';

type PendingWrite = QueuedWrite['pending'];

const REPLICAS: readonly string[] = ['n1', 'n2', 'n3'];

/** Returns the fields of a write that its path depends on. */
function write(
  form: ReplicationForm,
  level: Level = 'QUORUM',
  reachable = 3,
  kind: Mutation['kind'] = 'put',
): PendingWrite {
  const unreachable = 2 ** REPLICAS.length - 2 ** reachable;
  return {
    level,
    replicas: REPLICAS,
    unreachable,
    source: { origin: 'client' },
    request: { operation: { form, mutation: { kind } } },
  } as unknown as PendingWrite;
}

const ON_ARRIVAL: readonly (readonly [
  Policy,
  ReplicationForm,
  Level,
  reachable: number,
  idleKey: string,
  busyKey: string,
])[] = [
  ['PC/EC', 'consensus', 'QUORUM', 3, 'owner', 'queue'],
  ['PC/EC', 'consensus', 'QUORUM', 2, 'owner', 'queue'],
  ['PC/EC', 'consensus', 'QUORUM', 1, 'refused', 'refused'],
  ['PC/EC', 'consensus', 'ALL', 3, 'owner', 'queue'],
  ['PC/EC', 'consensus', 'ALL', 2, 'refused', 'refused'],
  ['PC/EC', 'blind', 'QUORUM', 1, 'refused', 'refused'],
  ['PC/EC', 'lww', 'ONE', 2, 'owner', 'queue'],
  ['PC/EC', 'lww', 'ONE', 1, 'refused', 'refused'],
  ['PC/EL', 'lww', 'ONE', 2, 'lww-batch', 'lww-alone'],
  ['PC/EL', 'lww', 'ONE', 1, 'refused', 'refused'],
  ['PC/EL', 'lww', 'ALL', 2, 'refused', 'refused'],
  ['PA/EC', 'consensus', 'ALL', 2, 'queue', 'queue'],
  ['PA/EC', 'consensus', 'QUORUM', 1, 'refused', 'refused'],
  ['PA/EC', 'blind', 'QUORUM', 2, 'owner', 'queue'],
  ['PA/EC', 'blind', 'ALL', 2, 'queue', 'queue'],
  ['PA/EC', 'blind', 'QUORUM', 1, 'lww-alone', 'lww-alone'],
  ['PA/EL', 'lww', 'ONE', 3, 'lww-batch', 'lww-alone'],
  ['PA/EL', 'lww', 'ONE', 1, 'lww-alone', 'lww-alone'],
  ['PA/EL', 'lww', 'ALL', 2, 'lww-alone', 'lww-alone'],
];

for (const [policy, form, level, reachable, idleKey, busyKey] of ON_ARRIVAL) {
  test(`on arrival: ${policy}, form ${form}, level ${level}, ${reachable} of 3 replicas reachable`, (t) => {
    const traits = new ReceiptShapeCache(policy, 'n1');
    const paths = [false, true].map((isKeyBusy) => pathOnArrival(write(form, level, reachable), traits, isKeyBusy));
    t.deepEqual(paths, [idleKey, busyKey]);
  });
}

const LOCK = write('consensus', 'QUORUM', 3, 'lock');
const MISMATCH = { kind: 'mismatch' } as DecidedOutcome;

const AFTER_QUEUE: readonly (readonly [string, Partial<QueuedWrite>, newKey: ConsensusPath, other: ConsensusPath])[] = [
  ['a consensus write', {}, 'first', 'owner'],
  ['a blind write', { pending: write('blind') }, 'first', 'owner'],
  ['an LWW write that needs a prepare round', { pending: write('lww') }, 'slow', 'slow'],
  ['a degraded write', { degraded: true }, 'slow', 'slow'],
  ['a write that may have been applied', { mayHaveApplied: true }, 'slow', 'slow'],
  ['a write whose condition failed on the owner path', { ownerOutcome: MISMATCH }, 'first', 'owner'],
  ['a lock', { pending: LOCK }, 'first', 'owner'],
  ['a lock whose condition failed on the owner path', { pending: LOCK, ownerOutcome: MISMATCH }, 'first', 'slow'],
];

for (const [title, fields, newKey, other] of AFTER_QUEUE) {
  test(`at the head of the queue: ${title}`, (t) => {
    const queued = { pending: write('consensus'), degraded: false, mayHaveApplied: false, ...fields };
    t.deepEqual([pathAfterQueue(queued, true, true), pathAfterQueue(queued, false, true)], [newKey, other]);
  });
}
