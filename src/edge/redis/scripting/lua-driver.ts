/**
 * The Lua program that compiles and calls a user's script. It adds what the runtime lacks compared with Redis:
 * compilation without execution, 17 significant digits in number arguments, errors raised as tables, and a limit on
 * the nesting of replies.
 *
 * The last two entries of ARGV are the source and the mode. The result is `{'invalid', 0, message}`,
 * `{'raised', line, message}`, `{'returned', protocol, value}` or, for a reply that is nested too deeply, an error.
 */
const SOURCE = `
local mode, source = table.remove(ARGV), table.remove(ARGV)
if collectgarbage('count') > 4096 then collectgarbage() end
collectgarbage('restart')
local script, problem = loadstring('local redis = ...; ' .. source, '@user_script')
if not script then return {'invalid', 0, problem} end
if mode == 'check' then return {'returned', 2} end

local protocol = 2
local function exact(send)
  return function(...)
    local words, count = {...}, select('#', ...)
    for i = 1, count do
      if type(words[i]) == 'number' then words[i] = string.format('%.17g', words[i]) end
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
  for level = 2, 12 do
    local line = string.match(select(2, pcall(error, '', level)), '^user_script:(%d+)')
    if line then return {'raised', tonumber(line), tostring(raised)} end
  end
  return {'raised', 1, tostring(raised)}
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

/** The driver has its own chunk name, so that its stack frames are not mistaken for the script's. */
export const LUA_DRIVER = Buffer.from(`return loadstring([[${SOURCE}]], '=driver')()`);
