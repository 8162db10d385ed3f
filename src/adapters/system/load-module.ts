import { invalidArgument, messageOf } from '../../core/errors.js';

/** Awaits the import of a part of the SDK that loads on first use. Its failure is local, and no retry can fix it. */
export async function loadModule<Module>(purpose: string, importing: Promise<Module>): Promise<Module> {
  try {
    return await importing;
  } catch (cause) {
    const message =
      `this process could not load the SDK's code for ${purpose}: ${messageOf(cause).split('\n')[0]}. No node was asked. ` +
      'Reinstall the package, or bundle it with the export condition "module" and deploy every output file';
    throw invalidArgument(message, cause);
  }
}
