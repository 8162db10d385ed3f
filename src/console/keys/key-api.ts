/** Types of POST /api/keys, which serves the key browser. The browser code imports this file too. */
import type { ReplicaComparison, ReplicaState, ReportedCopy } from '../../core/live/replica-comparison.js';

/** A value in editable form: a string, tagged JSON, or bytes that are valid UTF-8. */
export interface ValueText {
  readonly format: 'text' | 'json' | 'bytes';
  readonly text: string;
}

export type KeyRequest =
  | { readonly do: 'list'; readonly prefix: string; readonly cursor?: string | undefined }
  | { readonly do: 'read' | 'inspect'; readonly key: string }
  | { readonly do: 'delete'; readonly key: string; readonly expect: string }
  | (ValueText & {
      readonly do: 'save';
      readonly key: string;
      /** The version that the key must have, or `absent`. */
      readonly expect: string;
      /** 0 removes the expiry. If omitted, the key keeps its expiry. */
      readonly ttlMs?: number | undefined;
    });

export interface KeyRow {
  readonly key: string;
  /** The start of the value. */
  readonly preview: string;
  readonly expiresAtMs?: number | undefined;
}

export interface ReplicaView extends Partial<Pick<ReportedCopy, 'version' | 'expiresAtMs'>> {
  readonly node: string;
  readonly isLearner: boolean;
  readonly state: ReplicaState;
  readonly content: ReportedCopy['content'] | 'absent' | 'unknown';
  readonly preview?: string | undefined;
  readonly problem?: string | undefined;
}

/** The reply to each kind of request. */
export interface KeyReplies {
  readonly list: { readonly items: readonly KeyRow[]; readonly nextCursor?: string | undefined };
  /** `version` is `absent` if the key has no value. */
  readonly read: ValueText & { readonly version: string };
  readonly inspect: Pick<ReplicaComparison, 'verdict' | 'summary'> & { readonly replicas: readonly ReplicaView[] };
  readonly save: { readonly version: string };
  readonly delete: { readonly version: string };
}
