/** Lua scripts on an in-memory store. */
import { createHash } from 'node:crypto';
import test from 'ava';
import { systemClock } from '../../../src/adapters/system/system-clock.js';
import { SCRIPTS_MAX, ScriptCache, scriptOf } from '../../../src/edge/redis/scripting/script-cache.js';
import { ScriptRunner } from '../../../src/edge/redis/scripting/script-runner.js';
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
    cache.add('ada', script);
    cache.get('ada', scripts[0]!.sha);
  }
  t.deepEqual(
    scripts.filter(({ sha }) => cache.get('ada', sha) === undefined),
    [scripts[1]],
  );
  const large = Array.from({ length: 17 }, (_, index) => scriptOf(Buffer.alloc(1024 * 1024, index)));
  for (const script of large) cache.add('ada', script);
  t.is(cache.get('ada', large[0]!.sha), undefined);
  t.truthy(cache.get('ada', large[1]!.sha));
});

test("one user's flush or many scripts do not remove another user's scripts", (t) => {
  const cache = new ScriptCache();
  const script = scriptOf(Buffer.from('return'));
  cache.add('ada', script);
  t.is(cache.get('bob', script.sha), script);
  for (let index = 0; index <= SCRIPTS_MAX; index++) cache.add('bob', scriptOf(Buffer.from(`return ${index}`)));
  for (let index = 0; index < 17; index++) cache.add('bob', scriptOf(Buffer.alloc(1024 * 1024, index)));
  cache.clear('bob');
  t.is(cache.get('ada', script.sha), script);
});

test.serial("a script does not wait for another user's whole backlog", async (t) => {
  const runner = new ScriptRunner(systemClock);
  t.teardown(() => runner.close());
  const job = { ...scriptOf(Buffer.from('return')), mode: 'read', keys: [], args: [], held: null, nowMs: 0 } as const;
  const served: string[] = [];
  const run = (user: string): Promise<number> => runner.run({ ...job, user }).then(() => served.push(user));
  await Promise.all(['ada', 'ada', 'ada', 'bob', 'bob'].map(run));
  t.deepEqual(served, ['ada', 'bob', 'ada', 'bob', 'ada']);
});

test.serial('a script leaves no Lua state behind', async (t) => {
  const { redis } = await startTestEndpoint(t);
  const observe = `return {
    collectgarbage('count') < 256, collectgarbage('setpause', 200), collectgarbage('setstepmul', 200),
    cjson.encode({{123457}}), cjson.encode(cjson.decode('[[]]')), {cjson.encode_sparse_array()},
    cjson.encode_keep_buffer(), cjson.encode_invalid_numbers(), cjson.decode_invalid_numbers(), #KEYS, #ARGV}`;
  const initial = await redis.ask('EVAL', observe, 0);
  t.true(Array.isArray(initial));
  for (const change of [
    'cjson.encode_number_precision(2)',
    'cjson.encode_max_depth(1) cjson.decode_max_depth(1)',
    'cjson.encode_sparse_array(true, 1, 1) cjson.encode_keep_buffer(false)',
    'cjson.encode_invalid_numbers(true) cjson.decode_invalid_numbers(false)',
    'cjson.decode_array_with_array_mt(true)',
    'collectgarbage("setpause", 1e6) collectgarbage("setstepmul", 1)',
    'collectgarbage("stop") cjson.encode(string.rep("x", 2^18))',
    'redis.setresp(3) KEYS[1] = 1 ARGV[1] = 1',
  ])
    for (const end of ['return "changed"', 'error("changed")']) {
      t.regex(replyText(await redis.ask('EVAL', `${change} ${end}`, 0)), /changed/);
      t.deepEqual(await redis.ask('EVAL', observe, 0), initial, change);
    }
  for (const table of ['_G', 'string', 'struct', 'cmsgpack', 'math', 'getmetatable(_G)'])
    t.regex(replyText(await redis.ask('EVAL', `${table}.x = 1`, 0)), /readonly table/);
});

test.serial("a script's seed does not determine the next script's random numbers", async (t) => {
  const { redis } = await startTestEndpoint(t);
  const draw = async (): Promise<unknown> => {
    await redis.ask('EVAL', 'math.randomseed(1)', 0);
    return redis.ask('EVAL', 'return {math.random(1e9), math.random(1e9)}', 0);
  };
  t.notDeepEqual(await draw(), await draw());
});

test.serial('a number outside the 64-bit range is not converted to a wrong integer', async (t) => {
  const { redis } = await startTestEndpoint(t);
  for (const call of ['("%d"):format(2^63)', '("%x"):format(0/0)', 'struct.pack("L", 2^64)'])
    t.regex(replyText(await redis.ask('EVAL', `return ${call}`, 0)), /^-ERR user_script:1: number has no 64-bit/);
});
