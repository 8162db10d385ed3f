/** Paths and helpers for tests that run programs outside the checkout. */
import { execFile } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import type { ExecutionContext } from 'ava';

export const run = promisify(execFile);
export const CHECKOUT = fileURLToPath(new URL('../../../../', import.meta.url));
export const COMPILER = join(CHECKOUT, 'node_modules', 'typescript-native', 'bin', 'tsc');

/** Creates a temporary folder that is deleted after the test. */
export async function temporaryFolder(t: ExecutionContext): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), 'fulcrum-package-'));
  t.teardown(() => rm(folder, { recursive: true, force: true }));
  return folder;
}

/** Reports a failed process's output, which is more useful than its exit code. */
export function withOutput(error: Error & { readonly stdout?: string; readonly stderr?: string }): never {
  throw new Error(`${error.message}\n${error.stdout ?? ''}${error.stderr ?? ''}`, { cause: error });
}
