/** Keeps the field names that the deprecated `Client.tapped` has published, although the SDK's own types differ. */
import type { Ballot } from '../../core/register/ballot.js';
import type { State } from '../../core/register/state.js';
import type { GetResult, MutateResult } from '../results.js';
import type { Waiter } from '../call.js';
import type { CallInterceptor, TransactionRequest, TransactionWaiter } from './dispatch.js';
import type { Write } from './writes.js';

type WithLegacyNameField<T> = Omit<T, 'idempotencyKey'> & { readonly name: string | null };
type LegacyWrite = WithLegacyNameField<Omit<Write, 'form'>> & { readonly form: 'consensus' | 'blind' | 'latency' };

/**
 * The legacy type of a key's full state. It needs no run-time conversion, because the SDK never requests that state.
 */
interface LegacyKeyState {
  readonly weak: boolean;
  readonly window: { find(id: Pick<Ballot, 'time' | 'incarnation'>): { readonly weak: boolean } | undefined };
  with(changes: { readonly weak?: boolean }): State;
}

type LegacyReply = Parameters<Waiter<GetResult>['resolve']>[1] & { readonly state?: LegacyKeyState | undefined };

interface ReadWaiter extends Waiter<GetResult> {
  resolve(result: GetResult, reply: LegacyReply): void;
}

export interface LegacyCallInterceptor {
  read(key: string, waiter: ReadWaiter): ReadWaiter;
  write(key: string, write: LegacyWrite, waiter: Waiter<MutateResult>): Waiter<MutateResult>;
  transaction?(request: WithLegacyNameField<TransactionRequest>, waiter: TransactionWaiter): TransactionWaiter;
}

export function adaptLegacyInterceptor(tap: LegacyCallInterceptor): CallInterceptor {
  return {
    read: (key, waiter) => tap.read(key, waiter),
    write: (key, { idempotencyKey: name, form, ...write }, waiter) =>
      tap.write(key, { ...write, name, form: form === 'lww' ? 'latency' : form }, waiter),
    transaction: ({ idempotencyKey: name, ...request }, waiter) =>
      tap.transaction?.({ ...request, name }, waiter) ?? waiter,
  };
}
