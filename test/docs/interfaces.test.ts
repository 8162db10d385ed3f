/** Checks the commands, environment variables and gateway port in docs/interfaces against the code. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import type { Command } from 'commander';
import { COMMANDS } from '../../src/bin/commands.js';
import { buildFullProgram } from '../../src/bin/program.js';
import { GATEWAY_PORT_FIRST } from '../../src/core/defaults.js';
import { CHECKOUT } from './code-blocks.js';

const PUBLISHED_FOLDERS = ['src', 'cluster', 'chaos'];
/** Matches `env.NAME` and `env['NAME']`. */
const VARIABLE_READ = /\benv(?:\.|\[')(\w+)/g;
/** Matches the reads whose name VARIABLE_READ cannot find: a computed name, or destructuring. */
const INDIRECT_READ = /\benv\[(?!')|\} = process\.env\b/;

const cli = await buildFullProgram(COMMANDS);

const read = (path: string): string => readFileSync(join(CHECKOUT, path), 'utf8');
const captures = (text: string, pattern: RegExp): string[] => [...text.matchAll(pattern)].map(([, name = '']) => name);
const sortedSet = (names: readonly string[]): string[] => [...new Set(names)].sort();

/** Returns the names in one column of a section's table, without the aliases in parentheses. */
function documentedNames(heading: string, column: number): string[] {
  const sections = read('docs/interfaces/command.md').split(/^## /m);
  const rows = captures(sections.find((text) => text.startsWith(`${heading}\n`)) ?? '', /^\|(.*)/gm);
  const cells = rows.map((row) => row.split('|')[column] ?? '');
  return sortedSet(cells.flatMap((cell) => captures(cell.replaceAll(/\(.*?\)/g, ''), /`([^`]+)`/g)));
}

function sourceFiles(folder: string): string[] {
  return readdirSync(join(CHECKOUT, folder), { recursive: true, encoding: 'utf8' })
    .filter((path) => /\.(ts|m?js)$/.test(path))
    .map((path) => join(folder, path));
}

/** Returns the variables that Commander reads for the options of a command and its subcommands. */
function optionVariables({ options, commands }: Command): string[] {
  return [...options.flatMap(({ envVar }) => envVar ?? []), ...commands.flatMap(optionVariables)];
}

test('the command table lists exactly the commands of the program', (t) => {
  t.deepEqual(documentedNames('Commands', 1), sortedSet(cli.commands.map((command) => command.name())));
});

test('the table of environment variables lists exactly those that the source reads', (t) => {
  const variables = optionVariables(cli);
  for (const path of PUBLISHED_FOLDERS.flatMap(sourceFiles)) {
    const source = read(path);
    t.false(INDIRECT_READ.test(source), `${path} must read each variable as env['NAME'] for this test to find it`);
    variables.push(...captures(source, VARIABLE_READ));
  }
  t.deepEqual(documentedNames('Environment variables', 0), sortedSet(variables));
});

test("the gateway's examples, including the proxy, use its default port", (t) => {
  const page = read('docs/interfaces/gateway.md');
  t.true(page.includes(`proxy_pass http://127.0.0.1:${GATEWAY_PORT_FIRST}$`));
  t.deepEqual(sortedSet(captures(page, /127\.0\.0\.1:(\d+)/g)), [String(GATEWAY_PORT_FIRST)]);
});
