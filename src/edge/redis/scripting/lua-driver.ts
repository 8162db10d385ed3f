/** Sets up the Lua runtime for users' scripts. */
import type { LuaEngine } from 'lua-redis-wasm';
import { LIBRARY_TABLES, LUA_LIBRARIES } from './lua-libraries.js';
import { withWritableTables } from './lua-memory.js';

/**
 * The Lua program that compiles and calls a user's script. It adds what the runtime lacks compared with Redis:
 * compilation without execution, 17 significant digits in number arguments, errors raised as tables, and a limit on
 * the nesting of replies.
 *
 * The last three entries of ARGV are the source, the mode and a random seed. The result is `{'invalid', 0, message}`,
 * `{'raised', line, message}`, `{'returned', protocol, value}` or, for a reply that is nested too deeply, an error.
 */
const SOURCE = `
local seedRandom, format = ...
seedRandom(tonumber(table.remove(ARGV)))
local mode, source = table.remove(ARGV), table.remove(ARGV)
local script, problem = loadstring('local redis = ...; ' .. source, '@user_script')
if not script then return {'invalid', 0, problem} end
if mode == 'check' then return {'returned', 2} end

local protocol = 2
local function exact(send)
  return function(...)
    local words, count = {...}, select('#', ...)
    for i = 1, count do
      if type(words[i]) == 'number' then words[i] = format('%.17g', words[i]) end
    end
    local reply = send(unpack(words, 1, count))
    if reply == false and protocol == 3 then return nil end
    return reply
  end
end
local api = setmetatable({call = exact(redis.call), pcall = exact(redis.pcall)}, {__index = redis})
function api.setresp(version)
  redis.setresp(version)
  protocol = tonumber(version)
end

local function locate(raised)
  if type(raised) == 'table' then raised = raised.err or 'ERR unknown error' end
  local line
  for level = 2, 16 do
    line = string.match(select(2, pcall(error, '', level)), '^user_script:(%d+)')
    if line then break end
  end
  line = tonumber(line) or 1
  return {'raised', line, (string.gsub(tostring(raised), '^library:%d+', 'user_script:' .. line))}
end
local function isTooDeep(value, depth)
  if type(value) ~= 'table' then return false end
  if depth > 32 then return true end
  for key, item in next, value do
    if isTooDeep(key, depth + 1) or isTooDeep(item, depth + 1) then return true end
  end
  return false
end

local isDone, result = xpcall(function() return script(api) end, locate)
if not isDone then return type(result) == 'table' and result or {'raised', 1, tostring(result)} end
if isTooDeep(result, 1) then return {err = 'ERR reached lua stack limit'} end
-- The runtime converts tables such as {double = 1.5} only in RESP3 mode.
redis.setresp(3)
return {'returned', protocol, result}
`;

/** The chunks have their own names, so that their stack frames are not mistaken for the script's. */
const SETUP = `
local format = string.format
local seedRandom = assert(loadstring([=[${LUA_LIBRARIES}]=], '=library'))()
local driver = assert(loadstring([=[${SOURCE}]=], '=driver'))
getmetatable(_G).driver = function() return driver(seedRandom, format) end
collectgarbage()
`;

/** Installs the libraries and the driver, and returns the Lua source that calls the driver. */
export function installDriver(engine: LuaEngine): Buffer {
  withWritableTables(engine, [...LIBRARY_TABLES, 'getmetatable(_G)'], () => {
    // `evalWithArgs` would make the globals read-only again.
    const failure = engine.eval(SETUP) as { readonly err: Buffer } | null;
    if (failure !== null) throw new Error(`the Lua setup failed: ${failure.err.toString()}`);
  });
  return Buffer.from('return getmetatable(_G).driver()');
}
