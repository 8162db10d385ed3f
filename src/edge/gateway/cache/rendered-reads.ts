/** Converts the results of reads for HTTP, and keeps the conversions of cache hits for later hits. */
import type { CachedValue } from '../../../client/cache/cached-values.js';
import type { GetResult } from '../../../client/results.js';
import type { Policy } from '../../../core/policy.js';
import { receiptHeaders, type Representation } from '../body-codec.js';
import { entityTag, writeTimestampMs } from '../validators.js';

/** The parts of a response that depend neither on the request nor on the time. */
export interface RenderedRead extends Pick<GetResult, 'found' | 'version' | 'expiresAtMs' | 'receipt'> {
  readonly receiptHeaders: Readonly<Record<string, string>>;
  readonly tag: string | undefined;
  readonly written: { readonly atMs: number; readonly date: string } | undefined;
  /** A value is converted only when it is sent, because a 304 needs no body. */
  content: Representation | { readonly value: unknown };
}

export function renderRead({ found, value, version, expiresAtMs, receipt }: GetResult): RenderedRead {
  const atMs = writeTimestampMs(version);
  return {
    found,
    version,
    expiresAtMs,
    receipt,
    receiptHeaders: receiptHeaders(receipt),
    tag: entityTag(version),
    written: atMs === undefined ? undefined : { atMs, date: new Date(atMs).toUTCString() },
    content: { value },
  };
}

/** The limit for all users together. It is not part of the cache's size, because JSON can be far larger than a value. */
const BYTES_MAX = 8 * 1024 * 1024;
/** The estimated size of a read without its body. */
const OVERHEAD_BYTES = 1_024;

/** A cache entry is immutable and belongs to one user, so its conversion is valid for as long as the entry is cached. */
export class RenderedHits {
  #readsByEntry = new WeakMap<CachedValue, RenderedRead>();
  #addedBytes = 0;

  /** A receipt names the cluster's policy, so a read from before a change of policy is not returned. */
  get(entry: CachedValue, policy: Policy): RenderedRead | undefined {
    const read = this.#readsByEntry.get(entry);
    return read?.receipt.policy === policy ? read : undefined;
  }

  /** Drops all earlier reads if the limit is reached. */
  add(entry: CachedValue, read: RenderedRead, bodyBytes: number): void {
    const bytes = OVERHEAD_BYTES + bodyBytes;
    if (bytes > BYTES_MAX) return;
    this.#addedBytes += bytes;
    if (this.#addedBytes > BYTES_MAX) [this.#readsByEntry, this.#addedBytes] = [new WeakMap(), bytes];
    this.#readsByEntry.set(entry, read);
  }
}
