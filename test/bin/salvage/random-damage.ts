/** The property test of salvage: random bit flips and truncations in every kind of file. */
import { cpSync, rmSync, statSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import type { ExecutionContext } from 'ava';
import { fc } from '../../property-testing.js';
import { dataFiles, flipBit, salvage, scratchFolder, unreported, valuesOf, writeHistory } from './salvage-fixture.js';

const KINDS = [/\.ldb$/, /\.ldb$/, /\.val$/, /store.\d+\.log$/, /log.\d+\.log$/, /MANIFEST|CURRENT/];

const damage = fc.noBias(
  fc.record({
    kind: fc.constantFrom(...KINDS),
    file: fc.nat(),
    place: fc.constantFrom('anywhere', 'anywhere', 'start', 'end'),
    at: fc.nat(),
    // A number above 7 stands for a truncation.
    bit: fc.nat(9),
  }),
);

type Damage = ReturnType<typeof damage.generate>['value'];

/** Headers, footers and the newest writes are a small part of a file. */
const EDGE_BYTES = 400;

function inflict(folder: string, { kind, file, place, at, bit }: Damage): void {
  const files = dataFiles(folder).filter((path) => kind.test(path));
  const path = files[file % files.length]!;
  const { size } = statSync(path);
  if (size === 0) return;
  const offset = at % (place === 'anywhere' ? size : Math.min(size, EDGE_BYTES));
  const position = place === 'end' ? size - 1 - offset : offset;
  if (bit < 8) flipBit(path, position, bit);
  else truncateSync(path, position);
}

export async function checkRandomDamage(t: ExecutionContext, nodes: readonly string[], numRuns: number): Promise<void> {
  const root = scratchFolder(t);
  const expected = await writeHistory(join(root, 'intact'), nodes);
  const folders = nodes.map((node) => join(root, node));
  const perNode = fc.array(damage, { minLength: 1, maxLength: 4 });
  let [returned, runs] = [0, 0];
  await fc.assert(
    fc.property(fc.tuple(...nodes.map(() => perNode)), async (damages) => {
      for (const [index, folder] of folders.entries()) {
        rmSync(folder, { recursive: true, force: true });
        cpSync(join(root, 'intact'), folder, { recursive: true });
        for (const one of damages[index]!) inflict(folder, one);
      }
      const result = await salvage(...folders);
      const wrong = unreported(expected, result);
      if (wrong.length > 0) throw new Error(`unreported: ${wrong.join()} ${JSON.stringify(result.damage)}`);
      returned += [...valuesOf(result)].filter(([key, value]) => expected.get(key) === value).length;
      runs += 1;
    }),
    { numRuns },
  );
  const share = returned / runs / expected.size;
  t.log(`${(100 * share).toFixed(1)}% of the values were salvaged`);
  // Listing everything and returning nothing would satisfy the property too.
  t.true(share > 0.8);
}
