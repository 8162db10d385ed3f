/** `npm run costs`: prints the cost of each kind of call, and can update the published table. */
import { Command } from 'commander';
import { measure } from './measure.js';
import { differences, findRow, formatTable, PAGE, readTable, titleOf, writeTable, type Row } from './table.js';
import { WORKLOADS, type Workload } from './workloads.js';

const command = new Command('npm run costs --')
  .description(`Counts what each kind of call costs, and lists the differences from ${PAGE}.`)
  .option(
    '--only <pattern>',
    'run the rows whose title, such as "put, new keys, 1 caller", matches this regular expression',
  )
  .option('--write', 'update these rows in the page')
  .option('--json', 'print the rows as a JSON array')
  .addHelpText('after', "\nExample:\n  npm run costs -- --only 'commit.*256' --write")
  .parse(process.argv.slice(2), { from: 'user' });
const { only = '', write, json } = command.opts<{ only?: string; write?: true; json?: true }>();

function matching(pattern: string): Workload[] {
  try {
    return WORKLOADS.filter((workload) => new RegExp(pattern).test(titleOf(workload)));
  } catch {
    return command.error(
      `"${pattern}" is not a regular expression, so nothing was run. Escape its special characters.`,
    );
  }
}

const chosen = matching(only);
if (chosen.length === 0)
  command.error(`No row matches "${only}", so nothing was run. The rows are:\n${WORKLOADS.map(titleOf).join('\n')}`);

const table = readTable();
const rows: Row[] = [];
for (const workload of chosen) {
  const { name, keys, callers } = workload;
  process.stderr.write(`${rows.length + 1}/${chosen.length} ${titleOf(workload)}\n`);
  rows.push({ name, keys, callers, ...(await measure(workload)) });
}
const lines = json ? [JSON.stringify(rows)] : [formatTable(rows), ...rows.flatMap((row) => differences(table, row))];
process.stdout.write(`${lines.join('\n')}\n`);
if (write) writeTable(WORKLOADS.flatMap((workload) => findRow([...rows, ...table], workload) ?? []));
