/** Restarts a unary write after TOO_OLD, as the SDK does (docs/protocol.md rules 7c and 25d). */
import { WRITE_RESTARTS_MAX } from '../../../core/defaults.js';
import { operationsAfterRestarts } from '../../../core/register/assigned-id.js';
import type { Ballot } from '../../../core/register/ballot.js';
import { formatOperationId } from '../../../core/register/operation-id.js';
import type { MutateRequest, Reply } from '../../../core/requests/request.js';

export interface NewWriteDeps {
  readonly execute: (request: MutateRequest, done: (reply: Reply) => void) => void;
  readonly mint: (key: string) => Ballot;
}

/** Executes a write whose operation ID this node has just created, so that no other attempt of it can exist. */
export function executeNewWrite(
  { execute, mint }: NewWriteDeps,
  request: MutateRequest,
  done: (reply: Reply, operationId: string) => void,
): void {
  const deadlineMs = performance.now() + request.timeoutMs;
  const attempt = (restarts: number, id: Ballot, timeoutMs: number): void => {
    const { first, later } = operationsAfterRestarts(restarts, { ...request.operation, id });
    execute({ ...request, operation: first, timeoutMs }, (reply) => {
      if (reply.kind === 'error' && reply.error.code === 'TOO_OLD' && restarts < WRITE_RESTARTS_MAX)
        attempt(restarts + 1, mint(request.key), Math.floor(deadlineMs - performance.now()));
      else done(reply, formatOperationId(later));
    });
  };
  attempt(0, request.operation.id, request.timeoutMs);
}
