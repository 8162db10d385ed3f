/** The hidden option with which a collection adapts the client's calls. Options carry it through batches unchanged. */
import type { Mutation } from '../../core/register/operation.js';
import type { MutateResult } from '../results.js';
import type { MutateOptions } from './options.js';

export const SCOPE = Symbol('collection scope');

/** With a scope, listings omit index entries and transaction results. */
export interface CollectionScope {
  /** For an indexed collection: applies a validated write instead of the client. */
  readonly mutate?: (key: string, write: Mutation, options: MutateOptions, deadlineMs: number) => Promise<MutateResult>;
}

export function scopeOf(options: object): CollectionScope | undefined {
  return (options as { readonly [SCOPE]?: CollectionScope })[SCOPE];
}
