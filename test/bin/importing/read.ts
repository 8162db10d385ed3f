/** Runs the importer on bytes in memory. */
import { Readable } from 'node:stream';
import { openSource } from '../../../src/bin/importing/formats.js';
import {
  Importer,
  type ImportCounts,
  type ImporterOptions,
  type PairWriter,
} from '../../../src/bin/importing/importer.js';
import { Warnings } from '../../../src/bin/importing/records.js';

interface Read extends ImportCounts {
  readonly pairs: [string, unknown][];
  readonly ttls: (number | undefined)[];
  readonly warnings: string;
}

export async function read(
  input: string | Buffer | Iterable<Buffer>,
  settings: Partial<ImporterOptions> = {},
): Promise<Read> {
  const chunks = typeof input === 'string' || Buffer.isBuffer(input) ? [Buffer.from(input)] : input;
  const options = { concurrency: 4, ...settings };
  const [pairs, ttls, printed]: [Read['pairs'], Read['ttls'], string[]] = [[], [], []];
  const warnings = new Warnings((message) => void printed.push(message));
  const store: PairWriter = async ({ key, value }, ttlMs) => {
    pairs.push([key, value]);
    ttls.push(ttlMs);
    return true;
  };
  const source = await openSource('-', Readable.from(chunks), options, warnings);
  const done = await new Importer(source, store, options, warnings).run();
  return { ...done, pairs, ttls, warnings: printed.join('\n') };
}
