import { pino } from 'pino';
import type { Log } from '../../ports/log.js';
import { chmodSync, copyFileSync, fstatSync, ftruncateSync, statSync } from 'node:fs';
import { escapeControls } from '../../core/util/control-characters.js';
import { LOG_BYTES_MAX } from '../../core/defaults.js';
import { LineWriter } from './line-writer.js';
import { standardError } from './standard-streams.js';

const STDERR = 2;

interface LoggerOptions {
  /** Fields added to every log line, such as the node's name. */
  readonly fields: object;
  /** Minimum level to log; default `info`. */
  readonly level?: 'debug' | 'info' | 'warn' | 'error' | undefined;
  /** The file descriptor to log to; default standard error. */
  readonly descriptor?: number | undefined;
  /** The path of the log file that `descriptor` refers to. Setting it enables log rotation. */
  readonly file?: string | undefined;
  /** An open descriptor of `file`. It receives a copy of each line, unless `descriptor` refers to the same file. */
  readonly copyTo?: number | undefined;
}

/** Creates a JSON lines logger. It writes each line at once if it can, so a crash does not lose the last ones. */
export function createLogger(options: LoggerOptions): Log {
  const { descriptor = STDERR, file } = options;
  const copy = options.copyTo === undefined || isSameFile(options.copyTo, descriptor) ? undefined : options.copyTo;
  const writers = [descriptor === STDERR ? standardError : new LineWriter(descriptor)];
  if (copy !== undefined) writers.unshift(new LineWriter(copy));
  for (const writer of writers) writer.fields = options.fields;
  const destination = {
    write: (json: string): void => {
      // JSON leaves C1 and bidirectional controls as they are, and logs are read on terminals.
      const line = escapeControls(json);
      for (const writer of writers) writer.write(line);
    },
  };
  const logger = pino(
    {
      base: options.fields,
      level: options.level ?? 'info',
      timestamp: pino.stdTimeFunctions.isoTime,
      formatters: { level: (label) => ({ level: label }) },
      serializers: { error: pino.stdSerializers.errWithCause },
    },
    destination,
  );
  const at =
    (level: keyof Log): Log[keyof Log] =>
    (fields, message) => {
      if (file !== undefined) tryToRotate(copy ?? descriptor, file);
      logger[level](fields, message);
    };
  return { debug: at('debug'), info: at('info'), warn: at('warn'), error: at('error') };
}

function isSameFile(a: number, b: number): boolean {
  const [one, other] = [fstatSync(a), fstatSync(b)];
  return one.ino === other.ino && one.dev === other.dev;
}

function tryToRotate(descriptor: number, file: string): void {
  try {
    rotateIfOversized(descriptor, file);
  } catch {
    // The next line tries again.
  }
}

/**
 * Rotates an oversized log by copying it to `<file>.1` and truncating it. Renaming would not work, because crash output
 * goes to the same descriptor. Does nothing if `descriptor` does not refer to `file`.
 */
function rotateIfOversized(descriptor: number, file: string): void {
  const log = fstatSync(descriptor);
  if (log.size <= LOG_BYTES_MAX) return;
  const named = statSync(file, { throwIfNoEntry: false });
  if (named === undefined || named.ino !== log.ino || named.dev !== log.dev) return;
  try {
    copyFileSync(file, `${file}.1`);
    chmodSync(`${file}.1`, 0o600);
  } catch (error) {
    if (['EMFILE', 'ENFILE'].includes((error as NodeJS.ErrnoException).code ?? '')) throw error;
    // If the disk is full, drop the old lines. Logging must neither crash the node nor fill the disk.
  }
  ftruncateSync(descriptor);
}
