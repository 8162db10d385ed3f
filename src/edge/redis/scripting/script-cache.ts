/** The scripts that EVALSHA can run, by SHA-1. When it is full, the least recently used script is evicted. */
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

export class ScriptCache {
  /** In order of last use. */
  readonly #scripts = new Map<string, Script>();
  #bytes = 0;

  get(sha: string): Script | undefined {
    const script = this.#scripts.get(sha);
    if (script !== undefined) this.add(script);
    return script;
  }

  add(script: Script): void {
    this.delete(script.sha);
    this.#scripts.set(script.sha, script);
    this.#bytes += script.source.length;
    while (this.#scripts.size > SCRIPTS_MAX || this.#bytes > CACHE_BYTES_MAX)
      this.delete(this.#scripts.keys().next().value!);
  }

  delete(sha: string): void {
    this.#bytes -= this.#scripts.get(sha)?.source.length ?? 0;
    this.#scripts.delete(sha);
  }

  clear(): void {
    this.#scripts.clear();
    this.#bytes = 0;
  }
}
