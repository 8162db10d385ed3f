import { FulcrumError } from '../errors.js';

/**
 * A storage operation failed and left the stored data valid, so repeating it is safe and may succeed. A failed sync is
 * transient only on a full disk: otherwise the disk is not to be trusted with the data that the system has discarded.
 */
export class TransientFailure extends FulcrumError {
  constructor(message: string, cause?: unknown) {
    super({ code: 'UNAVAILABLE', message, definite: true, retryable: true }, { cause });
  }
}
