import { NODE_EXIT } from '../../../cluster/processes/node-exit.js';
import { FulcrumError, isError, messageOf, type ErrorCode } from '../../core/errors.js';

/** A node startup error, with the exit code that the process should return. */
export class StartFailure extends FulcrumError {
  constructor(
    readonly exitCode: number,
    code: ErrorCode,
    cause: unknown,
    message = messageOf(cause),
  ) {
    super({ code, message, definite: true, retryable: false }, { cause });
  }
}

/** Converts a rejection into a {@link StartFailure} for an invalid configuration. */
export async function wrapConfigErrors<T>(work: Promise<T>): Promise<T> {
  return work.catch((error: unknown) => {
    throw new StartFailure(NODE_EXIT.badConfiguration, 'INVALID_ARGUMENT', error);
  });
}

/** Converts a rejection into a {@link StartFailure} for an unusable data folder, keeping the message. */
export async function wrapDataFolderErrors<T>(work: Promise<T>): Promise<T> {
  return work.catch((error: unknown) => {
    const code = error instanceof FulcrumError ? error.code : 'UNAVAILABLE';
    throw new StartFailure(NODE_EXIT.folderUnusable, code, error);
  });
}

/** Returns the error for a node that is in the stored membership but missing from the cluster file. */
export function unknownMemberError(id: string, folder: string): StartFailure {
  const message =
    `The data in ${folder} belongs to a cluster with a node ${id}, which is missing from the cluster file. Nothing was ` +
    `changed. Add the node back to the file. To decommission it, run \`npx fulcrum remove ${id}\` while the cluster is up.`;
  return new StartFailure(NODE_EXIT.folderUnusable, 'INVALID_ARGUMENT', undefined, message);
}

/** Converts a failure to listen, usually a port conflict, into a {@link StartFailure}. */
export async function wrapListenErrors<T>(server: string, address: string, work: Promise<T>): Promise<T> {
  return work.catch((error: unknown) => {
    // Usage errors already have a suitable message.
    if (error instanceof FulcrumError && error.code === 'INVALID_ARGUMENT') throw error;
    if (!isAddressInUse(error)) {
      const message = `The ${server} server cannot listen at ${address}: ${messageOf(error)}. Nothing was changed. If this is not a local address, set "listen" in the cluster file to one that is.`;
      throw new StartFailure(NODE_EXIT.badConfiguration, 'UNAVAILABLE', error, message);
    }
    const message = `The ${server} address ${address} is taken by another program. Nothing was changed. Stop that program, or choose another port.`;
    throw new StartFailure(NODE_EXIT.portTaken, 'UNAVAILABLE', error, message);
  });
}

function isAddressInUse(error: unknown): boolean {
  for (let one = error; isError(one); one = one.cause) {
    if ((one as NodeJS.ErrnoException).code === 'EADDRINUSE' || one.message.includes('EADDRINUSE')) return true;
  }
  return false;
}
