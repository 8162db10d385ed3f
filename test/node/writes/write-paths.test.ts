import test from 'ava';
import type { Level } from '../../../src/core/level.js';
import type { Policy } from '../../../src/core/policy.js';
import { ReceiptShapeCache } from '../../../src/core/receipt.js';
import type { DecidedOutcome } from '../../../src/core/register/mutation.js';
import type { ReplicationForm, Mutation } from '../../../src/core/register/operation.js';
import type { QueuedWrite } from '../../../src/node/requests/coordinator-context.js';
import { maySkipPrepare, pathOnArrival } from '../../../src/node/writes/write-paths.js';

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

const AFTER_QUEUE: readonly (readonly [string, Partial<QueuedWrite>, maySkip: boolean])[] = [
  ['a consensus write', {}, true],
  ['a blind write', { pending: write('blind') }, true],
  ['an LWW write that needs a prepare round', { pending: write('lww') }, false],
  ['a degraded write', { degraded: true }, false],
  ['a write that may have been applied', { mayHaveApplied: true }, false],
  ['a write whose condition failed on the owner path', { ownerOutcome: MISMATCH }, true],
  ['a lock', { pending: LOCK }, true],
  ['a lock whose condition failed on the owner path', { pending: LOCK, ownerOutcome: MISMATCH }, false],
];

for (const [title, fields, maySkip] of AFTER_QUEUE) {
  test(`at the head of the queue: ${title}`, (t) => {
    const queued = { pending: write('consensus'), degraded: false, mayHaveApplied: false, ...fields };
    t.is(maySkipPrepare(queued, true), maySkip);
  });
}
