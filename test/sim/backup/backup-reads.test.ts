import test from 'ava';
import { checkBackupReads } from './backup-read-run.js';

test('a backup reads each key linearizably, despite concurrent writes, lost frames and partitions', (t) => {
  t.notThrows(() => checkBackupReads());
});
