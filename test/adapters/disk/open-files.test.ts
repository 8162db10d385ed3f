import test from 'ava';
import { descriptorsNeeded } from '../../../src/adapters/disk/open-files.js';

const files = (count: number, ending: string): string[] => Array.from({ length: count }, (_, at) => `${at}${ending}`);

test('a node needs a descriptor per table and value file, and LevelDB more for the tables that it does not map', (t) => {
  const needed = (tables: number, values: number): number =>
    descriptorsNeeded(['LOG', ...files(tables, '.ldb'), ...files(values, '.val')]);
  t.deepEqual([needed(0, 0), needed(300, 50), needed(1_100, 0), needed(3_900, 0)], [100, 450, 1_300, 5_000]);
});
