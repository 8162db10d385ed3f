/** Creates a strict TypeScript project whose only dependency is a Fulcrum package. */
import { execFile } from 'node:child_process';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import type { ExecutionContext } from 'ava';

export const run = promisify(execFile);
export const CHECKOUT = fileURLToPath(new URL('../../../../', import.meta.url));
export const COMPILER = join(CHECKOUT, 'node_modules', 'typescript-native', 'bin', 'tsc');

export const COMPILER_OPTIONS = {
  target: 'ES2022',
  module: 'NodeNext',
  lib: ['ES2023', 'ESNext.Disposable', 'DOM'],
  types: [],
  strict: true,
  exactOptionalPropertyTypes: true,
  noUncheckedIndexedAccess: true,
  skipLibCheck: false,
};

/** Creates a temporary folder that is deleted after the test. */
export async function temporaryFolder(t: ExecutionContext): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), 'fulcrum-package-'));
  t.teardown(() => rm(folder, { recursive: true, force: true }));
  return folder;
}

/** Installs the tarball into a new project inside `folder` and returns the project's path. */
export async function installed(tarball: string, folder: string): Promise<string> {
  const project = join(folder, 'plain');
  await mkdir(project);
  await writeFile(join(project, 'package.json'), JSON.stringify({ name: 'plain', private: true, type: 'module' }));
  await run('npm', ['install', tarball, '--prefer-offline', '--no-audit', '--no-fund'], { cwd: project });
  return project;
}

/** Compiles the program in the project, runs it, and returns what it printed as JSON. */
export async function outputOf(program: string, project: string, ...args: readonly string[]): Promise<unknown> {
  await writeFile(join(project, 'program.ts'), program);
  const config = { compilerOptions: COMPILER_OPTIONS, files: ['program.ts'] };
  await writeFile(join(project, 'tsconfig.json'), JSON.stringify(config));
  await run(process.execPath, [COMPILER, '-p', project]).catch(withOutput);
  const { stdout } = await run(process.execPath, ['program.js', ...args], { cwd: project }).catch(withOutput);
  return JSON.parse(stdout);
}

/** Reports a failed process's output, which is more useful than its exit code. */
export function withOutput(error: Error & { readonly stdout?: string; readonly stderr?: string }): never {
  throw new Error(`${error.message}\n${error.stdout ?? ''}${error.stderr ?? ''}`, { cause: error });
}
