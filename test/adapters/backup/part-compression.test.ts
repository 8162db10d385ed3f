import { gunzipSync } from 'node:zlib';
import test from 'ava';
import { IncompressibleValues } from '../../../bench/load/random-data.js';
import { compress, decompress } from '../../../src/adapters/backup/part-compression.js';

test('a part is a reproducible gzip file, which is deflated only if that saves a fifth', async (t) => {
  const values = new IncompressibleValues(300_000, 1);
  for (const zerosPerThousand of [0, 100, 500]) {
    const content = values.next().map((byte, at) => (at % 1_000 < zerosPerThousand ? 0 : byte));
    const file = await compress(content);
    t.is(file.length < content.length, zerosPerThousand > 200);
    t.true(gunzipSync(file).equals(content));
    t.is(Buffer.compare(await decompress(file), content), 0);
    t.is(Buffer.compare(await compress(content), file), 0);
  }
});
