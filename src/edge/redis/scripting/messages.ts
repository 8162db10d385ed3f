/** Messages between the endpoint and its script worker. Structured cloning drops classes, so they are plain data. */
import { ErrorReply, MapReply, StatusReply, type RespReply } from '../resp/reply.js';
import type { ExpiringValue } from '../store/read-modify-write.js';

export interface ScriptJob {
  /** The user name, or undefined for an anonymous connection. */
  readonly user: string | undefined;
  readonly source: Uint8Array;
  readonly sha: string;
  /** `check` compiles the script without running it, and `read` refuses write commands. */
  readonly mode: 'check' | 'read' | 'write';
  /** The KEYS table. All entries are the same key. */
  readonly keys: readonly Uint8Array[];
  readonly args: readonly Uint8Array[];
  readonly held: ExpiringValue | null;
  readonly nowMs: number;
}

export type PlainReply =
  | null
  | number
  | bigint
  | string
  | Uint8Array
  | { readonly status: string }
  | { readonly error: string }
  | { readonly map: readonly (readonly [string, PlainReply])[] }
  | { readonly list: readonly PlainReply[] };

export interface ScriptOutcome {
  readonly reply: PlainReply;
  /** Set if the script exceeded a limit or did something that only Redis supports. It has written nothing. */
  readonly isRefused?: true;
  /** The key's new state, or undefined if it is unchanged. It has no `value` if only the expiry changed. */
  readonly next?: { readonly value?: unknown; readonly expiresAtMs: number | undefined } | null;
  /** Whether the source does not compile. */
  readonly isInvalid?: boolean;
  /** Whether the Lua runtime crashed, so that the worker must be replaced. */
  readonly isFatal?: boolean;
}

export function replyOf(plain: PlainReply): RespReply {
  if (plain === null || typeof plain !== 'object' || plain instanceof Uint8Array) return plain;
  if ('status' in plain) return new StatusReply(plain.status.replaceAll(/[\r\n]/g, ' '));
  if ('error' in plain) return new ErrorReply(plain.error);
  if ('list' in plain) return plain.list.map(replyOf);
  return new MapReply(plain.map.map(([name, value]) => [name, replyOf(value)]));
}
