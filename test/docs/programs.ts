/** Copies the documentation's code samples into a temporary project that depends on Fulcrum. */
import { spawnSync } from 'node:child_process';
import { mkdir, mkdtemp, realpath, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parse, type Position } from 'acorn';
import { transformSync } from 'esbuild';
import { CHECKOUT, type CodeBlock } from './code-blocks.js';

/** The syntax of the oldest supported Node release. */
const SYNTAX = { ecmaVersion: 2026, sourceType: 'module' } as const;

const STRICT = {
  target: 'ES2025',
  lib: ['ES2025', 'ESNext.Disposable'],
  module: 'NodeNext',
  types: ['node'],
  strict: true,
  exactOptionalPropertyTypes: true,
  noUncheckedIndexedAccess: true,
  skipLibCheck: true,
  allowJs: true,
  checkJs: true,
  noEmit: true,
};

const PACKAGES = ['ava', '@types', '@opentelemetry', 'zod'];

export interface Program {
  readonly location: string;
  /** The code sample exactly as it appears in the documentation. It is saved at the path `source`. */
  readonly text: string;
  readonly source: string;
  /** The sample with types removed. It is run from the path `file`. */
  readonly plain: string;
  readonly file: string;
}

export interface Project {
  readonly folder: string;
  readonly programs: readonly Program[];
  remove(): Promise<void>;
}

export function isProgram({ language }: CodeBlock): boolean {
  return language === 'ts' || language === 'js';
}

export async function projectOf(blocks: readonly CodeBlock[]): Promise<Project> {
  const folder = await realpath(await mkdtemp(join(tmpdir(), 'fulcrum-docs-')));
  await mkdir(join(folder, 'node_modules'));
  await writeFile(join(folder, 'package.json'), JSON.stringify({ name: 'reader', private: true, type: 'module' }));
  await symlink(CHECKOUT, join(folder, 'node_modules', 'fulcrum-kv'));
  for (const name of PACKAGES) await symlink(join(CHECKOUT, 'node_modules', name), join(folder, 'node_modules', name));
  const programs = blocks.filter(isProgram).map(({ location, language, text }): Program => {
    const path = join(folder, location.replaceAll(/\W+/g, '-'));
    return { location, text, source: `${path}.${language}`, plain: withoutTypes(text), file: `${path}.test.mjs` };
  });
  for (const { source, text } of programs) await writeFile(source, text);
  return { folder, programs, remove: () => rm(folder, { recursive: true, force: true }) };
}

/** Removes type annotations without downleveling the syntax. */
export function withoutTypes(text: string): string {
  return transformSync(text, { loader: 'ts', target: 'esnext' }).code;
}

/** Compiles the samples and returns the errors, each with its page and line. */
export async function typeErrors(
  { folder, programs }: Project,
  compilerOptions: object = STRICT,
  compiler: 'typescript' | 'typescript-native' = 'typescript-native',
): Promise<string[]> {
  const files = programs.map(({ source }) => source);
  await writeFile(join(folder, 'tsconfig.json'), JSON.stringify({ compilerOptions, files }));
  const { status, stdout } = spawnSync(
    process.execPath,
    [join(CHECKOUT, 'node_modules', compiler, 'bin', 'tsc'), '--pretty', 'false'],
    {
      cwd: folder,
      encoding: 'utf8',
    },
  );
  const found = [...stdout.matchAll(/^(?:(.+)\((\d+),\d+\): )?error (.*)$/gm)].map(
    ([, file = '', line = '', message]) => {
      const program = programs.find(({ source }) => source === join(folder, file));
      return `${program?.location ?? file} + ${line}: ${message}`;
    },
  );
  return status === 0 || found.length > 0 ? found : [`the compiler failed: ${stdout}`];
}

/** Returns the syntax errors that the oldest supported Node release would report. */
export function syntaxErrors({ programs }: Project): string[] {
  return programs.flatMap(({ location, plain }) => {
    try {
      parse(plain, SYNTAX);
      return [];
    } catch (error) {
      if (!(error instanceof SyntaxError) || !('loc' in error)) throw error;
      return [`${location} + ${(error.loc as Position).line}: ${error.message}`];
    }
  });
}
