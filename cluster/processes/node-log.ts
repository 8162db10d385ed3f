/** Opens and reads `node.log`, the file in a node's data folder that receives its stderr as JSON lines. */
import { closeSync, fstatSync, mkdirSync, openSync, readSync } from 'node:fs';
import { join } from 'node:path';
import { permanentRefusal } from '../../src/core/errors.js';

const TAIL_BYTES = 64 * 1024;

export function logFileOf(folder: string): string {
  return join(folder, 'node.log');
}

/** Opens the log for appending; the caller closes the descriptor. Throws UNAVAILABLE if it is not writable. */
export function openLog(folder: string): number {
  try {
    return open(folder);
  } catch (error) {
    const message = `The folder ${folder} cannot be written: ${(error as Error).message}. Nothing was changed. Give this user write permission on it.`;
    throw permanentRefusal('UNAVAILABLE', message, error);
  }
}

function open(folder: string): number {
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  return openSync(logFileOf(folder), 'a', 0o600);
}

/** Returns the last log lines, formatted for display, or an empty array if there is no log. */
export function logTail(folder: string, lines = 8): string[] {
  return readEnd(logFileOf(folder)).split('\n').filter(Boolean).slice(-lines).map(formatLogLine);
}

function readEnd(file: string): string {
  let descriptor: number;
  try {
    descriptor = openSync(file, 'r');
  } catch {
    return '';
  }
  try {
    const { size } = fstatSync(descriptor);
    const bytes = Buffer.alloc(Math.min(size, TAIL_BYTES));
    readSync(descriptor, bytes, 0, bytes.length, size - bytes.length);
    return bytes.toString('utf8');
  } finally {
    closeSync(descriptor);
  }
}

interface LogLine {
  readonly level?: string;
  readonly time?: string;
  readonly msg?: string;
  readonly error?: { readonly message?: string; readonly stack?: string };
}

/** Formats a JSON log line as `time level message: error`. Returns other lines unchanged. */
function formatLogLine(line: string): string {
  try {
    const { level, time, msg, error } = JSON.parse(line) as LogLine;
    if (msg === undefined) return line;
    return [time, level, msg].filter(Boolean).join(' ') + (error?.message === undefined ? '' : `: ${error.message}`);
  } catch {
    return line;
  }
}
