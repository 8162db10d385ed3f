/** Lua expressions for the differential test of the libraries. `@` stands for each value of a list. */
const words = (text: string): string[] => text.split(' ');

const MAGNITUDES = words('0 0.5 1 255 65536 2^31-1 2^31 2^31+1.5 2^32-1 2^32 1798507672123 2^53-1 2^63-1024');
const NUMBERS = [...MAGNITUDES.flatMap((number) => [number, `-(${number})`]), '"1798507672123"'];

function each(values: readonly string[], ...templates: string[]): string[] {
  return templates.flatMap((template) => values.map((value) => template.replaceAll('@', value)));
}

const FLAGS = ['', ' ', ...words('+ # 30 -30 030 +030 #030 -030 .25 #.25 030.25 . #.99')];
const FORMATS = words('d i u o x X e f g G s').map((letter) =>
  FLAGS.map((flags) => `("%${flags}${letter}"):format(@)`).join(),
);
const FIELDS = words('b B h H i I l L T i3 i5 I6 i7 i8 I8 I9 i16 f d');
const NUMERALS = words('0 -0 -1 +11 0xffffffffff -0X1f 0x ffffffff 100000000 -100000000 zzzzzzzzzz 1.5 1e3');
const LONG_NUMERALS = ['20000000000001f', 'f'.repeat(16), '1'.repeat(60), `-${'1'.repeat(70)}`, ' 777777777777 ', ''];

export const LIBRARY_CALLS: Readonly<Record<string, readonly string[]>> = {
  'string library': [
    ...each(NUMBERS, ...FORMATS, 'string.format("%%d %s %d%% %q %c %x", "%d", @, @, 65, @, nil)', 'tostring(@)'),
    ...each(NUMBERS, '("abc"):sub(@), ("abc"):sub(1, @)', '("abc"):byte(1, @)', '("abc"):find("c", @)'),
    ...each(words('%y % %100d %.100d %------d %d%d %ld'), 'string.format("@", 2^40)'),
    'string.format("%d %u %x", -2^63, 2^64 - 2048, 2^63)',
    'string.format("%.0f %.1f %.20g %f", 2.5, 0.25, 0.1, 1/0)',
    'loadstring("return string.format(...)")("%d", 2^40)',
    ...each(words('a c d l p s u w x z'), '("aZ9 _\\0\\200\\t"):gsub("%@", "<%0>")'),
    '("a\\233"):upper(), ("ab"):rep(3):reverse(), ("f(a(b))"):match("%b()")',
  ],
  'base and table library': [
    ...each(
      [...NUMERALS, ...LONG_NUMERALS],
      ...words('nil 2 8 10 16 "16" 36 37').map((base) => `tonumber("@", ${base})`),
    ),
    ...each(['', 'nil', '{}', '{}, 16', '111111111111, 16', '"inf"', '"1e999"', '"0x1p40"'], 'tonumber(@)'),
    ...each(NUMBERS, 'table.maxn({[@] = 1}), ({[@] = 1})[2^31 - 1], table.concat({@, 1}, ","), (@) % 1000'),
    '0xffffffffff, select(-1, unpack({1, 2, 3})), table.remove({1, 2}, 1)',
    'coroutine.wrap(function() coroutine.yield(("%d"):format(2^40)) end)()',
  ],
  'struct library': [
    ...['<', '>', '!', '>!4'].flatMap((mode) => {
      const layouts = FIELDS.map((field) => `"${mode}x${field}"`);
      return [
        ...each(layouts, 'struct.size(@), struct.unpack(@, ("\\255\\1\\130"):rep(12), 3)'),
        ...each(NUMBERS, layouts.map((layout) => `struct.pack(${layout}, @)`).join()),
        ...each(NUMBERS, layouts.map((layout) => `struct.unpack(${layout}, struct.pack(${layout}, @))`).join()),
      ];
    }),
    ...each(['0, ""', '3, "abc"'], 'struct.unpack("!s Lc0 >l c2", struct.pack("!s Lc0 >l c2", "a", @, -2^40, "xyz"))'),
    ...each(
      ['"l"', '"l", "x"', '"l4", 1', '"i33", 1', '"!3l", 1', '"ls", "12345678x"', '{}'],
      'struct.pack(@)',
      'struct.unpack(@)',
    ),
  ],
  'math and bit library': [
    ...each(
      NUMBERS,
      'math.floor(@), math.ceil(@), math.fmod(@, 7), math.sqrt(math.abs(@)), math.modf(@), math.frexp(@)',
    ),
    ...each(NUMBERS, 'math.randomseed(@) or 0, math.random(), math.random(1e9), math.random(-5, 5)'),
    ...each(NUMBERS, 'math.randomseed(1) or 0, math.random(@)', 'math.randomseed(1) or 0, math.random(1, @)'),
    ...each(['"x"', 'nil', '1, 2, 3'], 'math.random(@)'),
    ...words('tobit bnot bswap tohex band bor bxor lshift rshift arshift rol ror').flatMap((name) =>
      each(NUMBERS, `bit.${name}(@, 7)`),
    ),
  ],
  'cjson, cmsgpack and redis library': [
    ...each(NUMBERS, 'cjson.encode({a = {@}}), cjson.decode(("%.17g"):format(@))', 'redis.sha1hex(@)'),
    ...each(
      [...NUMBERS, '2^63', '-2^63', '2^64', '-1e20', '1e300', '1/0'],
      'cmsgpack.pack(@, {@}), cmsgpack.unpack(cmsgpack.pack(@))',
    ),
    ...each(NUMBERS, 'cmsgpack.pack({[@] = 1})', 'redis.call("SET", KEYS[1], @).ok, redis.call("INCR", KEYS[1])'),
    ...each(
      [
        'nil, {}, true',
        '{a = {1e20}, 1}',
        '{[1e20] = 1}',
        '{1, nil, 3}',
        '{("x"):rep(20):byte(1, -1)}',
        '{'.repeat(20) + '}'.repeat(20),
      ],
      'cmsgpack.pack(1e20, @)',
    ),
    ...each(words('206 210 211'), 'cmsgpack.unpack_one("\\@" .. ("\\254"):rep(8))'),
    ...each(
      ['[1, null]', '{"b":1,"a":{},"c":[]}', '"\\ud83d\\ude00/"', '{', '1e999'],
      'cjson.encode(cjson.decode([=[@]=]))',
    ),
  ],
};
