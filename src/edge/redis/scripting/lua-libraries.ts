/**
 * Lua code that replaces the library functions whose results differ from Redis's. C's `long` has 32 bits in WebAssembly
 * and 64 in Redis, so 64-bit integers are computed here as a high and a low half. The original functions still check
 * the arguments, and are kept in variables of the same name because Lua puts that name in error messages.
 */
const INTEGER_HELPERS_LUA = `
local tonumber, select, floor, modf, rep = tonumber, select, math.floor, math.modf, string.rep

local function truncate(number, limit)
  if not (number >= -2^63 and number < limit) then error('number has no 64-bit integer representation') end
  return (modf(number))
end

-- Returns the unsigned halves of an integer's two's complement.
local function split(integer)
  return floor(integer / 2^32) % 2^32, integer % 2^32
end

-- Tells whether every argument that is a number, or converts to one, is in the range.
local function areWithin(least, limit, ...)
  local values = {...}
  for i = 1, select('#', ...) do
    local number = tonumber(values[i])
    if number and not (number >= least and number < limit) then return false end
  end
  return true
end
`;

const STRING_FORMAT_LUA = `
local format = string.format
local BASES = {d = 10, i = 10, u = 10, o = 8, x = 16, X = 16}

local function unsignedDigits(integer, base)
  if base == 10 and integer > 0 then return format('%.0f', integer) end
  local digits, high, low = '', split(integer)
  while high > 0 or low > 0 do
    local rest = high % base * 2^32 + low
    digits, high, low = format('%x', rest % base) .. digits, floor(high / base), floor(rest / base)
  end
  return digits
end

local function formatNonZero(number, flags, width, precision, conversion)
  local isSigned = conversion == 'd' or conversion == 'i'
  local integer, base, prefix = truncate(number, isSigned and 2^63 or 2^64), BASES[conversion], ''
  local digits = unsignedDigits(isSigned and math.abs(integer) or integer, base)
  if isSigned then prefix = integer < 0 and '-' or flags:match('%+') or flags:match(' ') or '' end
  if base == 16 and flags:find('#') then prefix = '0x' end
  if base == 8 and flags:find('#') then digits = '0' .. digits end
  digits = rep('0', (tonumber(precision:sub(2)) or 0) - #digits) .. digits
  local padding = (tonumber(width) or 0) - #prefix - #digits
  if flags:find('%-') then return prefix .. digits .. rep(' ', padding) end
  if flags:find('0') and precision == '' then return prefix .. rep('0', padding) .. digits end
  return rep(' ', padding) .. prefix .. digits
end

function string.format(...)
  local narrow = format(...)
  if areWithin(0, 2^31, ...) then return narrow end
  local values, at = {...}, 1
  values[1] = string.gsub(values[1], '%%([-+ #0]*)(%d*)(%.?%d*)(.)', function(flags, width, precision, conversion)
    if conversion == '%' then return end
    at = at + 1
    local number = BASES[conversion] and tonumber(values[at])
    if not number or (number > -1 and number < 2^31) then return end
    local text = formatNonZero(number, flags, width, precision, conversion)
    values[at] = conversion == 'X' and text:upper() or text
    return '%s'
  end)
  return format(unpack(values, 1, at))
end
`;

/** With a base other than 10, Lua calls `strtoul`, which saturates on overflow and negates modulo 2^64. */
const TONUMBER_LUA = `
function _G.tonumber(...)
  local narrow, text, base = tonumber(...), ...
  -- musl accepts '0x' without digits.
  if narrow == 0 and string.find(text, '[xX]%s*$') then return nil end
  if not base or not narrow then return narrow end
  base = floor(base)
  if base == 10 then return narrow end
  local sign, digits = string.match(text, '([-+]?)(%w+)')
  if sign ~= '-' and narrow < 2^32 - 1 then return narrow end
  if base == 16 then digits = digits:gsub('^0[xX]', '') end
  local high, low = 0, 0
  for digit in digits:gmatch('.') do
    low = low * base + tonumber(digit, 36)
    high, low = high * base + floor(low / 2^32), low % 2^32
    if high >= 2^32 then return 2^64 end
  end
  if sign == '-' and high + low > 0 then return (2^32 - high) * 2^32 - low end
  return high * 2^32 + low
end
`;

const STRUCT_LUA = `
local spread, pack, unpack, size = unpack, struct.pack, struct.unpack, struct.size
local LONGS = {l = 'i8 ', L = 'I8 ', T = 'I8 '}

local function widen(layout)
  return type(layout) == 'string' and layout:gsub('[lLT]', LONGS) or layout
end

local function hasWideField(layout)
  return layout:find('[iI][5-9]') or layout:find('[iI]%d%d')
end

-- Calls visit(option, order, offset) for each field of a valid layout. visit returns the offset after the field.
local function walk(layout, offset, visit)
  local order, alignment = '<', 1
  for letter, digits in layout:match('%Z*'):gmatch('(%S)(%d*)') do
    if letter == '<' or letter == '>' then order = letter
    elseif letter == '!' then alignment = tonumber(digits) or 8
    else
      local unit = letter:find('[cs]') and 0 or math.min(size(letter .. digits), alignment)
      local padding = unit > 1 and bit.band(unit - bit.band(offset, unit - 1), unit - 1) or 0
      offset = visit(letter .. digits, order, offset + padding)
    end
  end
  return offset
end

local function packField(option, order, value)
  if not option:find('[bBhHiI]') then return pack(order .. option, value) end
  local length, high, low = size(option), split(truncate(tonumber(value), 2^64))
  local bytes = (pack('<II', low, high) .. rep(string.char(0), length - 8)):sub(1, length)
  return order == '>' and bytes:reverse() or bytes
end

local function unpackWide(option, order, bytes)
  local halves = '<I' .. option:sub(1, 1) .. math.min(#bytes - 4, 4)
  local low, high = unpack(halves, order == '>' and bytes:reverse() or bytes)
  return high * 2^32 + low
end

function struct.size(layout)
  return size(widen(layout))
end

function struct.pack(layout, ...)
  layout = widen(layout)
  local narrow = pack(layout, ...)
  if not hasWideField(layout) and areWithin(-2^31, 2^32, ...) then return narrow end
  local values, at, parts, length = {...}, 0, {}, 0
  walk(layout, 0, function(option, order, offset)
    if option ~= 'x' then at = at + 1 end
    local bytes = packField(option, order, values[at])
    parts[#parts + 1] = rep(string.char(0), offset - length) .. bytes
    length = offset + #bytes
    return length
  end)
  return table.concat(parts)
end

function struct.unpack(layout, ...)
  layout = widen(layout)
  if type(layout) ~= 'string' or not hasWideField(layout) then return unpack(layout, ...) end
  unpack(layout, ...)
  local values, data, start = {}, ...
  local length = walk(layout, floor(start or 1) - 1, function(option, order, offset)
    if option == 'x' then return offset + 1 end
    if option:find('^c0+$') then option = 'c' .. floor(table.remove(values)) end
    local value, after = '', offset + 1
    if option ~= 'c0' then value, after = unpack(order .. option, data, offset + 1) end
    if option:find('[iI]') and size(option) > 4 then
      value = unpackWide(option, order, string.sub(data, offset + 1, after - 1))
    end
    values[#values + 1] = value
    return after - 1
  end)
  values[#values + 1] = length + 1
  return spread(values)
end
`;

/** The runtime clamps numbers outside the 64-bit range, which Redis packs as floats. Such values are packed again. */
const MSGPACK_LUA = `
local pack = cmsgpack.pack
local HIGHEST, LOWEST, DEPTH_MAX = pack(2^63), pack(-2^63), 16

local function header(count, isArray)
  if count < 16 then return string.char((isArray and 0x90 or 0x80) + count) end
  if count < 2^16 then return struct.pack('>BH', isArray and 0xdc or 0xde, count) end
  return struct.pack('>BI', isArray and 0xdd or 0xdf, count)
end

local function encode(value, depth)
  if type(value) == 'number' and (value >= 2^63 or value < -2^63) then
    local single = struct.pack('>Bf', 0xca, value)
    return struct.unpack('>xf', single) == value and single or struct.pack('>Bd', 0xcb, value)
  end
  if type(value) ~= 'table' then return pack(value) end
  if depth == DEPTH_MAX then return pack(nil) end
  local count, length, parts = 0, 0, {}
  for _ in next, value do count = count + 1 end
  for index in ipairs(value) do length = index end
  local isArray = count == length
  for key, item in (isArray and ipairs or pairs)(value) do
    parts[#parts + 1] = (isArray and '' or encode(key, depth + 1)) .. encode(item, depth + 1)
  end
  return header(count, isArray) .. table.concat(parts)
end

function cmsgpack.pack(...)
  local clamped = pack(...)
  if not (clamped:find(HIGHEST, 1, true) or clamped:find(LOWEST, 1, true)) then return clamped end
  local parts = {...}
  for i = 1, select('#', ...) do parts[i] = encode(parts[i], 0) end
  return table.concat(parts)
end
`;

/** Redis uses the POSIX `lrand48` generator, and the low 32 bits of each argument. The state has two 24-bit halves. */
const MATH_RANDOM_LUA = `
local random, randomseed = math.random, math.randomseed
local high, low = 0, 0

local function int32(value)
  local number = tonumber(value)
  return number and bit.tobit(truncate(number, 2^63) % 2^32) or value
end

local function seed48(state)
  high, low = floor(state / 2^24), state % 2^24
end

function math.randomseed(...)
  randomseed(...)
  seed48(int32(...) % 2^32 * 2^16 + 0x330E)
end

function math.random(...)
  local product = low * 0xECE66D + 11
  high, low = (high * 0xECE66D + low * 0x5DE + floor(product / 2^24)) % 2^24, product % 2^24
  local fraction = (high * 2^7 + floor(low / 2^17)) % (2^31 - 1) / (2^31 - 1)
  local count, first, second = select('#', ...), ...
  if count == 0 then return fraction end
  first, second = int32(first), int32(second)
  if count == 1 then
    random(first)
    return floor(fraction * first) + 1
  end
  random(first, second, select(3, ...))
  return floor(fraction * (second - first + 1)) + first
end

return seed48
`;

/** The chunk returns a function that seeds `math.random` with 48 bits. */
export const LUA_LIBRARIES =
  INTEGER_HELPERS_LUA +
  [STRING_FORMAT_LUA, TONUMBER_LUA, STRUCT_LUA, MSGPACK_LUA, MATH_RANDOM_LUA].map((part) => `do${part}end\n`).join('');

/** The tables that the chunk modifies. */
export const LIBRARY_TABLES = ['_G', 'string', 'struct', 'cmsgpack', 'math'];
