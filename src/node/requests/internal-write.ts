/** The writes that a node makes for itself. They use consensus at QUORUM. */
import { makeOperation, type Mutation, type Operation } from '../../core/register/operation.js';
import { executeNewWrite, type MintId } from '../../core/requests/new-write.js';
import type { MutateRequest, Reply } from '../../core/requests/request.js';
import type { Kv } from '../../ports/kv.js';
import type { CoordinatorContext } from './coordinator-context.js';

interface NewInternalWrite {
  readonly key: string;
  readonly mutation: Mutation;
  readonly timeoutMs: number;
  /** The operation to try first. No attempt with its ID may be unresolved. */
  readonly operation?: Operation;
}

export function internalWriteRequest(key: string, operation: Operation, timeoutMs: number): MutateRequest {
  return { kind: 'mutate', key, level: 'QUORUM', operation, idempotencyKey: null, above: undefined, timeoutMs };
}

/** Runs the write under an operation ID that its key accepts. */
export function executeInternalWrite(
  context: Pick<CoordinatorContext, 'mint' | 'clock'>,
  execute: Kv['execute'],
  { key, mutation, timeoutMs, operation }: NewInternalWrite,
  done: (reply: Reply, operation: Operation) => void,
): void {
  const { clock } = context;
  const mint: MintId = (_, above) => context.mint.mint(key, clock.physicalMicros(), above);
  const first = operation ?? makeOperation(mint(key), 'consensus', mutation);
  executeNewWrite({ execute, mint, clock }, internalWriteRequest(key, first, timeoutMs), done);
}
