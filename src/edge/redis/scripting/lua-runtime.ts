/** Runs scripts in Lua 5.1, compiled to WebAssembly. A script sees only its own key, and its writes stay in memory. */
import { randomInt } from 'node:crypto';
import * as Lua from 'lua-redis-wasm';
import { messageOf } from '../../../core/errors.js';
import type { Protocol } from '../resp/reply.js';
import { installDriver } from './lua-driver.js';
import { guardStack, snapshot } from './lua-memory.js';
import { luaValueOf, plainReplyOf, raisedError } from './lua-replies.js';
import type { ScriptJob, ScriptOutcome } from './messages.js';
import { ScriptKeyState, type EditLookup } from './script-key.js';

const REPLY_BYTES_MAX = 4 * 1024 * 1024;
/** The runtime's instruction budget cannot be turned off. The time limit applies long before this one. */
const INSTRUCTIONS_MAX = 2_000_000_000;
const SEED_MAX = 2 ** 48 - 1;

const TOO_DEEP = 'nests calls, patterns or data too deeply';

const REDIS_PROPERTIES: Lua.RedisProps = {
  REDIS_VERSION: { value: '7.2.0' },
  REDIS_VERSION_NUM: { value: 0x07_02_00 },
  replicate_commands: { returns: true },
};

/** Loads the runtime and returns a function that runs one script. Every script starts from the same Lua state. */
export async function loadLua(editOf: EditLookup): Promise<(job: ScriptJob) => ScriptOutcome> {
  const limits = { maxFuel: INSTRUCTIONS_MAX, maxReplyBytes: REPLY_BYTES_MAX };
  const module = await Lua.load({ profile: 'redis-7.2', limits, redisProps: REDIS_PROPERTIES });
  let key: ScriptKeyState;
  const call = (words: Buffer[]): Lua.ReplyValue => luaValueOf(key.call(words));
  const engine = module.create({ redisCall: call, redisPcall: call, log: () => undefined });
  const hasOverflowed = guardStack(engine);
  const driver = installDriver(engine);
  const restore = snapshot(engine);
  return (job) => {
    restore();
    key = new ScriptKeyState(job, editOf);
    try {
      const args = [...job.args, job.source, job.mode, String(randomInt(SEED_MAX))];
      const result = engine.evalWithArgs(driver, [...job.keys], args);
      return hasOverflowed() ? fatal(TOO_DEEP) : outcomeOf(result, job, key);
    } catch (error) {
      if (hasOverflowed()) return fatal(TOO_DEEP);
      return fatal(messageOf(error).includes('OOM') ? 'needs more than 64 MiB of memory' : 'crashed the Lua runtime');
    }
  };
}

function fatal(cause: string): ScriptOutcome {
  return { reply: { error: `ERR The script ${cause}. Nothing was written.` }, isFatal: true };
}

function outcomeOf(result: Lua.ReplyValue, { sha }: ScriptJob, key: ScriptKeyState): ScriptOutcome {
  if (key.refusal !== undefined) return { reply: { error: key.refusal }, isRefused: true };
  if (!Array.isArray(result)) {
    const { error } = plainReplyOf(result, 2) as { readonly error: string };
    return { reply: { error: `${error.replace('\0', '')}. Nothing was written.` }, isRefused: true };
  }
  const [kind, detail, value = null] = result as [Buffer, number, Lua.ReplyValue?];
  if (kind.toString() === 'returned') return { reply: plainReplyOf(value, detail as Protocol), next: key.next };
  const message = (value as Buffer).toString();
  // As in Redis, the writes that precede an error take effect.
  if (kind.toString() === 'raised') return { reply: raisedError(message, sha, detail), next: key.next };
  return { reply: { error: `ERR Error compiling script (new function): ${message}` }, isInvalid: true };
}
