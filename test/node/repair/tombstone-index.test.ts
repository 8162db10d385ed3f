import test from 'ava';
import type { Intent } from '../../../src/core/register/intent.js';
import type { ReplicaRecord } from '../../../src/core/register/register.js';
import { TombstoneIndex } from '../../../src/node/repair/tombstone-index.js';
import type { MetadataChange, Store } from '../../../src/ports/store.js';
import { promiseOnly, recordOf, tombstone } from '../../conformance/records.js';

const intent = { write: { value: Uint8Array.of(1), encoding: 'bytes', expiresAt: 0 } } as Intent;
const locked = { ...tombstone, state: tombstone.state!.with({ intent }) };

/** Returns the index writes of a new key that has these records in turn. */
function indexWrites(...records: ReplicaRecord[]): string[] {
  const writes: string[] = [];
  const replica = {
    newest: (): void => undefined,
    writeMetadata: ({ bytes }: MetadataChange): void => void writes.push(bytes ? 'add' : 'remove'),
  };
  const index = new TombstoneIndex({} as Store, replica, () => undefined);
  records.forEach((after, at) =>
    index.changed({ key: 'k', before: records[at - 1] ?? promiseOnly, after, from: 'n1' }),
  );
  return writes;
}

test('a key that a transaction creates is never indexed as a tombstone', (t) => {
  t.deepEqual(indexWrites(locked, recordOf({}, 99)), []);
});

test('the tombstone that an aborted transaction leaves is indexed', (t) => {
  t.deepEqual(indexWrites(locked, tombstone), ['add']);
  t.deepEqual(indexWrites(tombstone, locked, tombstone), ['add', 'remove', 'add']);
});
