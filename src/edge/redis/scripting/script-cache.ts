/**
 * The scripts that EVALSHA can run, by SHA-1. As in Redis, a user can run a script that another user loaded. Each user
 * has separate entries, so that one user's SCRIPT FLUSH or many scripts do not remove the scripts of the others.
 */
import { createHash } from 'node:crypto';
import { ErrorReply } from '../resp/reply.js';

export interface Script {
  readonly sha: string;
  readonly source: Uint8Array;
}

export const SCRIPTS_MAX = 1_000;
const CACHE_BYTES_MAX = 16 * 1024 * 1024;
const SCRIPT_BYTES_MAX = 1024 * 1024;

/** Copies a script out of the receive buffer and computes its SHA-1. */
export function scriptOf(source: Uint8Array): Script {
  if (source.length > SCRIPT_BYTES_MAX)
    throw new ErrorReply(`ERR The script exceeds ${SCRIPT_BYTES_MAX} bytes and was not run. Pass data in ARGV.`);
  return { sha: createHash('sha1').update(source).digest('hex'), source: new Uint8Array(source) };
}

interface UserScripts {
  /** In order of last use. */
  readonly scripts: Map<string, Script>;
  bytes: number;
}

export class ScriptCache {
  /** By user name, which is undefined for anonymous connections. */
  readonly #scriptsByUser = new Map<string | undefined, UserScripts>();
  #count = 0;
  #bytes = 0;

  get(user: string | undefined, sha: string): Script | undefined {
    for (const { scripts } of this.#scriptsByUser.values()) {
      const script = scripts.get(sha);
      if (script === undefined) continue;
      this.add(user, script);
      return script;
    }
    return undefined;
  }

  add(user: string | undefined, script: Script): void {
    this.delete(user, script.sha);
    const own = this.#scriptsByUser.get(user) ?? { scripts: new Map<string, Script>(), bytes: 0 };
    this.#scriptsByUser.set(user, own);
    own.scripts.set(script.sha, script);
    own.bytes += script.source.length;
    this.#bytes += script.source.length;
    this.#count += 1;
    while (this.#count > SCRIPTS_MAX) this.#evict(({ scripts }) => scripts.size);
    while (this.#bytes > CACHE_BYTES_MAX) this.#evict(({ bytes }) => bytes);
  }

  delete(user: string | undefined, sha: string): void {
    const own = this.#scriptsByUser.get(user);
    const script = own?.scripts.get(sha);
    if (own === undefined || script === undefined) return;
    own.scripts.delete(sha);
    own.bytes -= script.source.length;
    this.#bytes -= script.source.length;
    this.#count -= 1;
    if (own.scripts.size === 0) this.#scriptsByUser.delete(user);
  }

  clear(user: string | undefined): void {
    for (const sha of this.#scriptsByUser.get(user)?.scripts.keys() ?? []) this.delete(user, sha);
  }

  /** Evicts the least recently used script of the user with the highest usage. */
  #evict(usage: (own: UserScripts) => number): void {
    const [user, { scripts }] = [...this.#scriptsByUser].reduce((max, next) =>
      usage(next[1]) > usage(max[1]) ? next : max,
    );
    this.delete(user, scripts.keys().next().value!);
  }
}
