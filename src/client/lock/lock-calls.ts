/** The reads and writes of locks, which queue apart from the application's calls. */
import type { Ballot } from '../../core/register/ballot.js';
import type { Waiter } from '../call.js';
import type { Dispatch } from '../calls/dispatch.js';
import type { DeleteOptions, GetOptions, CompareAndSetOptions } from '../calls/options.js';
import { parseExpectOption } from '../calls/writes.js';
import type { GetResult, MutateResult } from '../results.js';

export interface LockCalls {
  /** @param above - the write takes the slow path if the key's ballot is lower */
  compareAndSet(key: string, value: unknown, options: CompareAndSetOptions, above?: Ballot): Promise<MutateResult>;
  get<T = unknown>(key: string, options: GetOptions): Promise<GetResult<T>>;
  delete(key: string, options: DeleteOptions): Promise<MutateResult>;
}

export function lockCalls(dispatch: Dispatch, traffic: 'lock' | 'lease'): LockCalls {
  return {
    get: <T>(key: string, options: GetOptions) =>
      new Promise<GetResult<T>>((resolve, reject) => {
        const current = { ...options, allowStale: false };
        dispatch.get(key, current, dispatch.deadline(options), { resolve, reject, traffic } as Waiter<GetResult>);
      }),
    compareAndSet: (key, value, options, above) =>
      new Promise((resolve, reject) => {
        const terms = { expect: parseExpectOption(options.expect), above };
        dispatch.put(key, value, terms, options, dispatch.deadline(options), { resolve, reject, traffic });
      }),
    delete: (key, options) =>
      new Promise((resolve, reject) => {
        const mutation = { kind: 'delete', expect: parseExpectOption(options.expect) } as const;
        dispatch.mutate(key, mutation, options, dispatch.deadline(options), { resolve, reject, traffic });
      }),
  };
}
