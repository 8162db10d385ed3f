/** Collects the time that each test file took, as recorded by record-file-time.mjs, and lists the slowest files. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/** @typedef {{ file: string, elapsedSeconds: number, cpuSeconds: number }} FileTime */

const FILES_LISTED = 10;

/**
 * Calls `run` with the environment variables that make test processes record their time, and keep the addresses of
 * their nodes out of the user's home.
 * @template T
 * @param {(env: Record<string, string>) => Promise<T>} run
 * @returns {Promise<T & { times: FileTime[] }>}
 */
export async function withFileTimes(run) {
  const folder = mkdtempSync(join(tmpdir(), 'fulcrum-times-'));
  const path = join(folder, 'times.ndjson');
  try {
    writeFileSync(path, '');
    const result = await run({ FULCRUM_TEST_TIMES: path, XDG_STATE_HOME: folder });
    const lines = readFileSync(path, 'utf8').split('\n').slice(0, -1);
    return { ...result, times: lines.map((line) => JSON.parse(line)) };
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/**
 * Returns a table of the slowest files. CPU time includes the file's child processes.
 * @param {readonly FileTime[]} times
 */
export function slowestFiles(times) {
  /** @param {number} seconds */
  const cell = (seconds) => `${seconds.toFixed(1)} s`.padStart(9);
  const rows = times
    .toSorted((a, b) => b.elapsedSeconds - a.elapsedSeconds)
    .slice(0, FILES_LISTED)
    .map(({ file, elapsedSeconds, cpuSeconds }) => `${cell(elapsedSeconds)} ${cell(cpuSeconds)}  ${file}`);
  return ['  elapsed       CPU  slowest files', ...rows].join('\n');
}
