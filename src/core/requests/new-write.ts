/** Runs a write whose operation ID a node creates, and restarts it as the SDK does (docs/protocol.md rules 7c and 25d). */
import { CLOCK_BOUND_MS, WRITE_RESTARTS_MAX } from '../defaults.js';
import { operationsAfterRestarts } from '../register/assigned-id.js';
import type { Ballot, Micros } from '../register/ballot.js';
import type { Operation } from '../register/operation.js';
import type { MutateRequest, Reply } from './request.js';

/** Returns an unused operation ID for the key, later than `above`. */
export type MintId = (key: string, above?: Micros) => Ballot;

export interface NewWriteDeps {
  readonly execute: (request: MutateRequest, done: (reply: Reply) => void) => void;
  readonly mint: MintId;
  readonly clock: { monotonicMs(): number };
}

/** No other attempt with the request's operation ID may be unresolved. `done` receives the operation for retries. */
export function executeNewWrite(
  { execute, mint, clock }: NewWriteDeps,
  request: MutateRequest,
  done: (reply: Reply, operation: Operation) => void,
): void {
  const { key } = request;
  const deadlineMs = clock.monotonicMs() + request.timeoutMs;
  const attempt = (restarts: number, operation: Operation, timeoutMs: number): void => {
    const { first, later } = operationsAfterRestarts(request.idempotencyKey === null ? restarts : 0, operation);
    execute({ ...request, operation: first, timeoutMs }, (reply) => {
      if (reply.kind !== 'error' || reply.error.code !== 'TOO_OLD' || restarts === WRITE_RESTARTS_MAX)
        return done(reply, later);
      const id = mint(key, reply.error.floor);
      // Only consensus can apply an ID that is ahead of the clocks (rule 30f).
      const form = id.time > mint(key).time + CLOCK_BOUND_MS * 1_000 ? 'consensus' : operation.form;
      attempt(restarts + 1, { ...operation, id, form }, Math.floor(deadlineMs - clock.monotonicMs()));
    });
  };
  attempt(0, request.operation, request.timeoutMs);
}
