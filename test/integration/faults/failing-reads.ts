/**
 * Preloaded into a node. Fails the calls that the link `ID.fault` beside the cluster file describes, for as long as that
 * link exists, and adds a byte to `ID.failures` for each.
 */
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { dirname, join } from 'node:path';
import { systemError } from '../../adapters/disk/system-error.js';

export interface ReadFault {
  /** A regular expression for the end of a path. */
  readonly files: string;
  readonly errno: string;
  /** Whether opening the files fails too. */
  readonly failsOpen?: boolean;
  /** Whether only the reads of more than one byte fail, as if the middle of the file had a bad sector. */
  readonly sparesEnds?: boolean;
}

type Call = (this: { readonly fd: number } | undefined, ...given: unknown[]) => unknown;

const argument = (name: string): string => process.argv[process.argv.indexOf(name) + 1]!;
const base = join(dirname(argument('--config')), argument('--id'));

function failureOf(syscall: 'open' | 'read', file: unknown, length?: unknown): Error | undefined {
  // The target of a symbolic link is read without any of the replaced functions.
  if (fs.lstatSync(`${base}.fault`, { throwIfNoEntry: false }) === undefined) return undefined;
  try {
    const { files, errno, failsOpen, sparesEnds } = JSON.parse(fs.readlinkSync(`${base}.fault`)) as ReadFault;
    const path = typeof file === 'number' ? fs.readlinkSync(`/proc/self/fd/${file}`) : String(file);
    if (!new RegExp(`${files}$`).test(path) || (syscall === 'open' && failsOpen !== true)) return undefined;
    if (sparesEnds === true && length === 1) return undefined;
    fs.appendFileSync(`${base}.failures`, '.');
    return systemError(errno, syscall);
  } catch {
    // The fault has ended meanwhile.
    return undefined;
  }
}

function replace(owner: object, name: string, fail: (error: Error, given: unknown[]) => unknown): void {
  const real = (owner as Record<string, Call>)[name]!;
  const failing: Call = function (...given) {
    const error = failureOf(name === 'open' ? 'open' : 'read', this?.fd ?? given[0], given[2]);
    return error === undefined ? real.apply(this, given) : fail(error, given);
  };
  // `promisify` reads the names of the results from a symbol.
  for (const symbol of Object.getOwnPropertySymbols(real))
    Reflect.set(failing, symbol, Reflect.get(real, symbol) as unknown);
  Object.assign(owner, { [name]: failing });
}

const handle = await fs.promises.open(process.execPath);
await handle.close();
replace(Object.getPrototypeOf(handle) as object, 'read', (error) => Promise.reject(error));
for (const name of ['open', 'readFile']) replace(fs.promises, name, (error) => Promise.reject(error));
replace(fs, 'read', (error, given) => setImmediate(given.at(-1) as (error: Error) => void, error));
for (const name of ['readSync', 'readFileSync'])
  replace(fs, name, (error) => {
    throw error;
  });
syncBuiltinESMExports();
