/** Runs a bundled program with a persistent V8 code cache, to shorten startup. */
import { createHash } from 'node:crypto';
import { accessSync, constants, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname } from 'node:path';
import { Script } from 'node:vm';

type Program = (require: NodeJS.Require, filename: string) => void;

/**
 * Runs the bundle and saves its code cache next to it, keyed by a content hash. V8 compiles functions lazily, so the
 * cache is written at the end of the first successful run. It cuts startup time by about a third.
 * @param file - absolute path of a CommonJS bundle
 * @param exitCodeMax - the highest exit code that counts as a successful run
 */
export function runCompiled(file: string, exitCodeMax: number): void {
  const source = readFileSync(file, 'utf8');
  const cache = `${file}.${createHash('sha1').update(source).digest('hex').slice(0, 16)}.cache`;
  const cachedData = readCodeCache(cache);
  const script = new Script(`(function (require, __filename) {${source}\n})`, { filename: file, cachedData });
  if (cachedData === undefined || script.cachedDataRejected === true)
    process.once('exit', (code) => {
      if (code <= exitCodeMax) saveCodeCache(cache, script);
    });
  (script.runInThisContext() as Program)(createRequire(file), file);
}

const DIGEST_BYTES = 20;

function digestOf(data: Uint8Array): Buffer {
  return createHash('sha1').update(data).digest();
}

/**
 * Returns the cached code, or undefined if the file is unreadable or its leading digest does not match. The digest is
 * needed because V8 verifies only its own header, and crashes if the rest is corrupt.
 */
function readCodeCache(file: string): Buffer | undefined {
  try {
    const bytes = readFileSync(file);
    const data = bytes.subarray(DIGEST_BYTES);
    return digestOf(data).equals(bytes.subarray(0, DIGEST_BYTES)) ? data : undefined;
  } catch {
    return undefined;
  }
}

/** Saves the code cache. Errors such as a read-only folder are ignored, because they only cost startup time. */
function saveCodeCache(file: string, script: Script): void {
  const own = `${file}.${process.pid}`;
  try {
    accessSync(dirname(file), constants.W_OK);
    const data = script.createCachedData();
    writeFileSync(own, Buffer.concat([digestOf(data), data]));
    renameSync(own, file);
  } catch {
    return;
  }
}
