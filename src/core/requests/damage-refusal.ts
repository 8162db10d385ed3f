/** The error for a key whose value cannot be read (docs/protocol.md rule 28). */
import type { ErrorReply } from './request.js';

export function damagedKey(): ErrorReply {
  const message =
    'the stored value of this key is damaged, and the replicas that can be reached have no intact copy of it. Nothing ' +
    'was done. Retry when all replicas are up; if that fails too, see docs/operations/recovery.md';
  return {
    kind: 'error',
    error: { code: 'UNAVAILABLE', message, definite: true, retryable: true },
    version: undefined,
  };
}
