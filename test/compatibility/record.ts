/** `npm run record-release`: writes the snapshots and stored data that later releases are tested against. */
import { existsSync } from 'node:fs';
import { mkdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Command } from 'commander';
import { messageOf } from '../../src/core/errors.js';
import { RECORDINGS, Release } from './release.js';
import { recordStoredData } from './stored-data.js';
import { SURFACES } from './surface.js';
import { TypeSurface } from './type-surface.js';

async function record(name: string, from: string, { json = false }: { readonly json?: boolean }): Promise<void> {
  if (!/^\w[\w.-]*$/.test(name)) throw new Error(`"${name}" is not a release name. Use a version or a commit.`);
  const release = new Release(from);
  const folder = join(RECORDINGS, name);
  if (existsSync(folder)) throw new Error(`${name} is already recorded in ${folder}. Nothing was changed.`);
  await mkdir(folder, { recursive: true });
  const save = async (file: string, lines: readonly string[]): Promise<void> => {
    await writeFile(join(folder, file), `${[...new Set(lines)].sort().join('\n')}\n`);
    process.stderr.write(`wrote ${file}\n`);
  };
  try {
    await save(
      'types.jsonl',
      new TypeSurface(release.entries).record().map((shape) => JSON.stringify(shape)),
    );
    process.stderr.write('writing data folders and a backup\n');
    await recordStoredData(release, folder);
    for (const [kind, list] of Object.entries(SURFACES)) await save(`${kind}.txt`, await list(release));
  } catch (error) {
    await rm(folder, { recursive: true });
    throw error;
  }
  process.stdout.write(`${json ? JSON.stringify({ name, folder }) : `recorded ${name} in ${folder}`}\n`);
}

const command = new Command('npm run record-release --')
  .description('Record the public names, data folders and backup of a release for the compatibility tests.')
  .argument('<name>', 'version or commit of the release')
  .argument('[folder]', 'built checkout of the release', '.')
  .option('--json', 'print the result as JSON')
  .addHelpText('after', '\nExample:\n  $ npm run record-release -- 0.2.0')
  .action(record);
await command.parseAsync().catch((error: unknown) => command.error(messageOf(error)));
