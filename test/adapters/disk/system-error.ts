import { constants } from 'node:os';
import { getSystemErrorMap } from 'node:util';

/** Returns the error that Node creates for this errno, whose `code` is UNKNOWN unless libuv has a name for it. */
export function systemError(name: string, syscall: string): NodeJS.ErrnoException {
  const errno = -({ ...constants.errno, EUCLEAN: 117 } as Record<string, number>)[name]!;
  const [code, text] = getSystemErrorMap().get(errno) ?? ['UNKNOWN', 'unknown error'];
  return Object.assign(new Error(`${code}: ${text}, ${syscall}`), { errno, code, syscall });
}
