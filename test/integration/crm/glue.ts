/** Measures the code that connects the CRM example to Fulcrum. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

export const GLUE_LINES_LIMIT = 40;
const NOT_GLUE = ['app.ts', 'contacts.ts', 'user-tables.ts'];

/** Counts the lines that are neither blank nor comments, including imports. A new file counts as glue. */
export function glueLines(folder: string): number {
  return readdirSync(folder)
    .filter((name) => !NOT_GLUE.includes(name))
    .flatMap((name) => readFileSync(join(folder, name), 'utf8').split('\n'))
    .filter((line) => !/^\s*($|\/\/|\/?\*)/.test(line)).length;
}
