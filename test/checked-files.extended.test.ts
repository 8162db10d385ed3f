/** The formatter and the linter check every file of the project, and none that a user saves in the clone. */
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import test from 'ava';
import { CHECKOUT } from './docs/code-blocks.js';

const USER_FILES = ['hello.mjs', 'partition.test.mjs', 'app.ts', 'notes.md', 'data.json', 'my-app/index.js'];
const TOOLS = [
  { name: 'oxlint', args: ['--debug=files'], checks: /\.(ts|m?js)$/ },
  { name: 'oxfmt', args: ['--list-different'], checks: /(?<!package-lock)\.(ts|m?js|json|md|ya?ml)$/ },
];

/** A source archive has no list of the project's files. */
const tracked = existsSync(join(CHECKOUT, '.git'))
  ? execFileSync('git', ['ls-files', '-z'], { cwd: CHECKOUT, encoding: 'utf8' }).split('\0')
  : undefined;

for (const { name, args, checks } of TOOLS)
  (tracked === undefined ? test.skip : test)(`${name} checks the project's files and no others`, (t) => {
    const folder = mkdtempSync(join(tmpdir(), 'fulcrum-checked-'));
    t.teardown(() => rmSync(folder, { recursive: true }));
    const checkable = tracked!.filter((path) => checks.test(path));
    const own = [...Map.groupBy(checkable, (path) => path.split('/')[0]).values()].map(([first]) => first!);
    // The blank lines make each file differ from its formatted text.
    for (const path of [...own, ...USER_FILES]) {
      mkdirSync(dirname(join(folder, path)), { recursive: true });
      writeFileSync(join(folder, path), '\n\n{}\n\n');
    }
    const config = `.${name}rc.json`;
    writeFileSync(join(folder, config), `\n\n${readFileSync(join(CHECKOUT, config), 'utf8')}`);
    const program = join(CHECKOUT, 'node_modules', name, 'bin', name);
    const { stdout, stderr } = spawnSync(process.execPath, [program, ...args], { cwd: folder, encoding: 'utf8' });
    t.deepEqual(stdout.trim().split('\n').sort(), own.sort(), stderr);
  });
