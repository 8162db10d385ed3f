/** Serves the key browser. It never reads at QUORUM or ALL, because those reads repair the replicas being compared. */
import { FulcrumError, permanentRefusal } from '../../core/errors.js';
import { majority } from '../../core/level.js';
import type { ReplicaComparison, ReportedCopy } from '../../core/live/replica-comparison.js';
import type { KeyReplies, KeyRequest, ReplicaView } from './key-api.js';
import { listKeys, type KeyPages } from './key-pages.js';
import { fromValueText, previewOf, toValueText } from './value-text.js';

interface StoredValue {
  readonly value: unknown;
  readonly version: string;
}

/** The cluster's data, with the permissions of the console's user. Methods reject with a FulcrumError. */
export interface KeyStore extends KeyPages {
  /** Reads at ONE. Resolves with undefined if the key has no value. */
  get(key: string): Promise<StoredValue | undefined>;
  inspect(key: string): Promise<ReplicaComparison>;
  /** Resolves with the new version. Without `ttlMs`, the key keeps its expiry; 0 removes it. */
  compareAndSet(key: string, value: unknown, expect: string, ttlMs: number | undefined): Promise<string>;
  delete(key: string, expect: string): Promise<string>;
}

export async function answerKeyRequest(store: KeyStore, request: KeyRequest): Promise<KeyReplies[keyof KeyReplies]> {
  switch (request.do) {
    case 'list': {
      const { items, nextCursor } = await listKeys(store, request.prefix, request.cursor);
      return {
        items: items.map(({ key, value, expiresAtMs }) => ({ key, preview: previewOf(value), expiresAtMs })),
        nextCursor,
      };
    }
    case 'read': {
      const stored = await readForEditing(store, request.key);
      return { ...toValueText(stored === undefined ? '' : stored.value), version: stored?.version ?? 'absent' };
    }
    case 'inspect': {
      const { verdict, summary, replicas } = await store.inspect(request.key);
      return { verdict, summary, replicas: replicas.map(replicaView) };
    }
    case 'save':
      return awaitWriteReply(
        store.compareAndSet(request.key, fromValueText(request), request.expect, request.ttlMs),
        request.expect,
      );
    case 'delete':
      return awaitWriteReply(store.delete(request.key, request.expect), request.expect);
  }
}

/**
 * Prefers the copy that a majority holds, because a compare-and-set is checked against a majority. Falls back to a read
 * at ONE.
 */
async function readForEditing(store: KeyStore, key: string): Promise<StoredValue | undefined> {
  const inspected = await store.inspect(key).catch(() => undefined);
  const copies = inspected?.replicas.filter(({ isLearner }) => !isLearner).map(({ copy }) => copy) ?? [];
  const reported = copies.filter((copy) => copy !== undefined);
  const hasMajority = (copy: ReportedCopy | null): boolean =>
    reported.filter((other) => other?.version === copy?.version).length >= majority(copies.length);
  const agreed = reported.find(hasMajority);
  if (agreed === undefined) return store.get(key);
  return agreed?.content === 'value' ? agreed : undefined;
}

function replicaView({ copy, ...replica }: ReplicaComparison['replicas'][number]): ReplicaView {
  if (copy == null) return { ...replica, content: copy === null ? 'absent' : 'unknown' };
  const { content, version, expiresAtMs, value } = copy;
  return {
    ...replica,
    content,
    version,
    expiresAtMs,
    preview: content === 'value' ? previewOf(value) : undefined,
  };
}

async function awaitWriteReply(write: Promise<string>, expect: string): Promise<KeyReplies['save']> {
  try {
    return { version: await write };
  } catch (error) {
    if (!(error instanceof FulcrumError) || error.code !== 'CONDITION_FAILED') throw error;
    const cause = expect === 'absent' ? 'The key already has a value' : 'The key has changed since it was loaded';
    throw permanentRefusal(error.code, `${cause}. Nothing was written. Load its current value and try again.`, error);
  }
}
