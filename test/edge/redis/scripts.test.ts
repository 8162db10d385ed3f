/** Lua scripts on an in-memory store. */
import { createHash } from 'node:crypto';
import test from 'ava';
import { SCRIPTS_MAX, ScriptCache, scriptOf } from '../../../src/edge/redis/scripting/script-cache.js';
import { replyText } from './raw-redis.js';
import { startTestEndpoint } from './redis-rig.js';
import { SCRIPT_CASES } from './script-cases.js';

const shaOf = (script: string): string => createHash('sha1').update(script).digest('hex');
const WRITE = 'redis.call("SET", KEYS[1], "new")';
const NO_SCRIPT = '-NOSCRIPT No matching script. Please use EVAL.';

test.serial('scripts convert replies and report errors as Redis does', async (t) => {
  const { redis } = await startTestEndpoint(t);
  for (const [script, expected] of SCRIPT_CASES) {
    await redis.say('DEL k');
    const reply = await redis.ask('EVAL', script, 1, 'k', 'a');
    t.deepEqual(typeof reply === 'string' ? reply.replace(shaOf(script), 'SHA') : reply, expected, script);
  }
});

test.serial('SCRIPT LOAD, EXISTS and FLUSH manage the scripts that EVALSHA runs', async (t) => {
  const { redis } = await startTestEndpoint(t);
  const sha = shaOf(WRITE);
  t.is(await redis.ask('EVALSHA', sha, 1, 'k'), NO_SCRIPT);
  const pipelined = [redis.ask('SCRIPT', 'LOAD', WRITE), redis.say('GET k'), redis.ask('EVALSHA', sha, 1, 'k')];
  t.deepEqual(await Promise.all([...pipelined, redis.say('GET k')]), [sha, null, null, 'new']);
  t.regex(replyText(await redis.ask('SCRIPT', 'LOAD', 'return (')), /^-ERR Error compiling/);
  await redis.ask('EVAL', 'return (', 0);
  await redis.ask('EVAL', 'return 1', 0);
  t.deepEqual(await redis.ask('SCRIPT', 'EXISTS', sha.toUpperCase(), shaOf('return ('), shaOf('return 1')), [1, 0, 1]);
  t.is(await redis.say('SCRIPT FLUSH'), 'OK');
  t.is(await redis.ask('EVALSHA', sha, 1, 'k'), NO_SCRIPT);
  for (const line of ['EVAL x -1', 'EVAL x 2 k', 'EVAL x y', 'SCRIPT LOAD', 'SCRIPT FLUSH NOW', 'SCRIPT KILL'])
    t.regex(replyText(await redis.say(line)), /^-ERR /, line);
});

test.serial('a script that uses a second key or an unsupported command writes nothing', async (t) => {
  const { redis } = await startTestEndpoint(t);
  t.regex(replyText(await redis.ask('EVAL', WRITE, 2, 'k', 'other')), /only one key/);
  t.regex(replyText(await redis.ask('EVAL', 'redis.call("SET", "k", 1)', 0)), /other than KEYS\[1\]/);
  for (const words of ['"SET", "other", 1', '"DEL", KEYS[1], "other"', '"HSET", KEYS[1], 1, 1', '"FLUSHALL"']) {
    const reply = await redis.ask('EVAL', `${WRITE} pcall(redis.call, ${words}) return 1`, 1, 'k');
    t.regex(replyText(reply), /^-ERR The script .* Nothing was written/, words);
  }
  t.regex(replyText(await redis.ask('EVAL_RO', WRITE, 1, 'k')), /not allowed from read-only scripts/);
  t.is(await redis.say('EXISTS k other'), 0);
});

test.serial('a write that precedes a Lua error takes effect, and an oversized write does not', async (t) => {
  const { redis } = await startTestEndpoint(t);
  t.regex(replyText(await redis.ask('EVAL', `${WRITE} error("late")`, 1, 'k')), /late/);
  const oversized = 'return redis.pcall("SET", KEYS[1], string.rep("x", 2^20 + 1))';
  t.regex(replyText(await redis.ask('EVAL', oversized, 1, 'k')), /^-ERR a value is at most/);
  t.is(await redis.say('GET k'), 'new');
});

test.serial('a script that exceeds a limit writes nothing, and the next script runs', async (t) => {
  const { redis, another } = await startTestEndpoint(t);
  const other = await another();
  const cases: [string, RegExp][] = [
    ['while true do pcall(function() while true do end end) end', /stopped after/],
    ['string.find(string.rep("a", 1e4), string.rep(".-", 20) .. "b")', /stopped after/],
    ['return #string.rep("x", 2^30)', /64 MiB|stopped after/],
    ['return string.rep("x", 5 * 2^20)', /exceeds|stopped after/],
    ['local t = {} t[1] = t return t', /stack limit/],
    ['local function f(n) return n > 0 and string.gsub("a", "a", function() f(n - 1) end) end f(50)', /too deeply/],
  ];
  for (const [script, error] of cases) {
    const [failed, next] = [redis.ask('EVAL', `${WRITE} ${script}`, 1, 'k'), redis.ask('EVAL', 'return 1', 1, 'k')];
    t.is(await other.say('SET other 1'), 'OK');
    t.regex(replyText(await failed), error, script);
    t.is(await next, 1);
    t.is(await redis.say('GET k'), null, script);
  }
});

test.serial('a script that changes only the expiry keeps the type of an SDK value', async (t) => {
  const { redis, store } = await startTestEndpoint(t);
  await store.put('k', { a: 1 });
  const script = 'return {redis.call("EXPIRE", KEYS[1], 9), redis.call("GET", KEYS[1])}';
  t.deepEqual(await redis.ask('EVAL', script, 1, 'k'), [1, '{"a":1}']);
  t.deepEqual((await store.get('k')).value, { a: 1 });
  t.is(await redis.say('TTL k'), 9);
});

test('the script cache evicts the least recently used script', (t) => {
  const cache = new ScriptCache();
  const scripts = Array.from({ length: SCRIPTS_MAX + 1 }, (_, index) => scriptOf(Buffer.from(`return ${index}`)));
  for (const script of scripts) {
    cache.add(script);
    cache.get(scripts[0]!.sha);
  }
  t.deepEqual(
    scripts.filter(({ sha }) => cache.get(sha) === undefined),
    [scripts[1]],
  );
  const large = Array.from({ length: 17 }, (_, index) => scriptOf(Buffer.alloc(1024 * 1024, index)));
  for (const script of large) cache.add(script);
  t.is(cache.get(large[0]!.sha), undefined);
  t.truthy(cache.get(large[1]!.sha));
});
