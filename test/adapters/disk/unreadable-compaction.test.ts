/** A compaction whose inputs cannot be read for a while is verified by the next start. */
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'ava';
import { isDeviceError } from '../../../src/adapters/disk/disk-errors.js';
import { openLevelDatabase } from '../../../src/adapters/disk/level-database.js';
import { OpenTable } from '../../../src/adapters/disk/level-open-table.js';
import { readValues } from '../../../src/adapters/disk/level-verified-reads.js';
import { DamagedStore } from '../../../src/adapters/disk/store-failures.js';
import { systemError } from './system-error.js';

test.before(() => {
  OpenTable.prototype.verifyFile = () => Promise.reject(systemError('EIO', 'read'));
});

for (const isInputDamaged of [false, true])
  test(`the next start ${isInputDamaged ? 'rejects a damaged' : 'accepts an intact'} input`, async (t) => {
    const folder = mkdtempSync(join(tmpdir(), 'fulcrum-compaction-'));
    t.teardown(() => rmSync(folder, { recursive: true, force: true }));
    const opened = await openLevelDatabase(folder, {});
    await opened.confirm();
    const { database } = opened;
    for (const value of ['old', 'new']) {
      await database.put('m', Buffer.from(value));
      await database.compactRange(Buffer.from('a'), Buffer.from('z'), { keyEncoding: 'buffer' });
      database.tables.runs();
    }
    t.true(isDeviceError(await t.throwsAsync(readValues(database, ['m']), { instanceOf: DamagedStore })));
    await opened.close();

    if (isInputDamaged) {
      const [oldest] = readdirSync(join(folder, 'undo')).sort(
        (a, b) => Number.parseInt(a, 10) - Number.parseInt(b, 10),
      );
      const link = join(folder, 'undo', oldest!);
      writeFileSync(link, readFileSync(link).fill(0xff, 4, 8));
      await t.throwsAsync(openLevelDatabase(folder, {}), {
        message: /does not match its checksums, and has been compacted/,
      });
      return;
    }
    const again = await openLevelDatabase(folder, {});
    t.teardown(() => again.close());
    t.is(Buffer.from((await readValues(again.database, ['m']))[0]!).toString(), 'new');
  });
