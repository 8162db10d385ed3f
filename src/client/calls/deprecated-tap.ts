/** Keeps the field names that the deprecated `Client.tapped` has published, although the SDK's own types differ. */
import type { Ballot } from '../../core/register/ballot.js';
import type { State } from '../../core/register/state.js';
import type { GetResult, MutateResult } from '../results.js';
import type { Waiter } from '../call.js';
import type { CallTap, TransactionRequest, TransactionWaiter } from './dispatch.js';
import type { Write } from './writes.js';

type WithName<T> = Omit<T, 'idempotencyKey'> & { readonly name: string | null };
type TappedWrite = WithName<Omit<Write, 'form'>> & { readonly form: 'consensus' | 'blind' | 'latency' };

/** Only the declaration is needed: the SDK never asks for a key's full state, so no reply has one to convert. */
interface TappedState {
  readonly weak: boolean;
  readonly window: { find(id: Pick<Ballot, 'time' | 'incarnation'>): { readonly weak: boolean } | undefined };
  with(changes: { readonly weak?: boolean }): State;
}

type TappedReply = Parameters<Waiter<GetResult>['resolve']>[1] & { readonly state?: TappedState | undefined };

interface ReadWaiter extends Waiter<GetResult> {
  resolve(result: GetResult, reply: TappedReply): void;
}

export interface DeprecatedTap {
  read(key: string, waiter: ReadWaiter): ReadWaiter;
  write(key: string, write: TappedWrite, waiter: Waiter<MutateResult>): Waiter<MutateResult>;
  transaction?(request: WithName<TransactionRequest>, waiter: TransactionWaiter): TransactionWaiter;
}

export function fromDeprecatedTap(tap: DeprecatedTap): CallTap {
  return {
    read: (key, waiter) => tap.read(key, waiter),
    write: (key, { idempotencyKey: name, form, ...write }, waiter) =>
      tap.write(key, { ...write, name, form: form === 'lww' ? 'latency' : form }, waiter),
    transaction: ({ idempotencyKey: name, ...request }, waiter) =>
      tap.transaction?.({ ...request, name }, waiter) ?? waiter,
  };
}
