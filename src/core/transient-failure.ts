import { FulcrumError } from './errors.js';

/**
 * A storage operation failed and left the stored data valid, so repeating it is safe and may succeed. A failed sync is
 * never transient, because the system may have discarded the data that it could not write.
 */
export class TransientFailure extends FulcrumError {
  constructor(message: string, cause?: unknown) {
    super({ code: 'UNAVAILABLE', message, definite: true, retryable: true }, { cause });
  }
}
