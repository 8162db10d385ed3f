/** Checks that every call costs exactly what docs/internals/costs.md says. */
import test from 'ava';
import { countsOf } from './counts.js';
import { measure } from './measure.js';
import { differences, PAGE, readTable, titleOf } from './table.js';
import { IDLE, WORKLOADS } from './workloads.js';

const REMEDY = `If a count fell, or its rise is intended, update ${PAGE} with \`npm run costs -- --write\`.`;
const table = readTable();

test.serial('the table has one row for each workload', (t) => {
  t.deepEqual(table.map(titleOf), WORKLOADS.map(titleOf), REMEDY);
});

test.serial('the work of an idle cluster is not counted', async (t) => {
  t.deepEqual(
    await measure(IDLE),
    countsOf(() => 0),
  );
});

for (const workload of WORKLOADS)
  test.serial(`the costs match the table: ${titleOf(workload)}`, async (t) => {
    const found = differences(table, { ...workload, ...(await measure(workload)) });
    t.is(found.length, 0, [...found, REMEDY].join('\n'));
  });
