/** Values within the size limits that take hundreds of times their size in memory. */

const STORED_BYTES = 1_040_000;
const JSON_BYTES = 4_000_000;

/** Returns a stored array: `first`, if given, and then `count` copies of `item`. Both are hexadecimal MessagePack. */
export function storedList(item: string, count = Math.floor(STORED_BYTES / (item.length / 2)), first = ''): Buffer {
  const header = Buffer.alloc(5, 0xdd);
  header.writeUInt32BE(count + Number(first !== ''), 1);
  return Buffer.concat([header, Buffer.from(first + item.repeat(count), 'hex')]);
}

function jsonList(item: (index: number) => string): Buffer {
  const items: string[] = [];
  for (let bytes = 0; bytes < JSON_BYTES; bytes += items.at(-1)!.length + 1) items.push(item(items.length));
  return Buffer.from(`[${items.join(',')}]`);
}

/** Objects that are nested 100 deep, and whose only field has the given hexadecimal name. */
function nestedRecords(name: string): Buffer {
  return storedList(`${'40'.repeat(100)}00`, undefined, `d4724091${name}00`);
}

export const EXPANDING_STORED: Readonly<Record<string, () => Buffer>> = {
  'empty maps': () => storedList('80'),
  'fields named 1000': () => nestedRecords('a431303030'),
  'fields named 9': () => nestedRecords('a139'),
};

export const EXPANDING_JSON: Readonly<Record<string, () => Buffer>> = {
  'nested arrays': () => jsonList(() => '['.repeat(200) + ']'.repeat(200)),
  'distinct field names': () => jsonList((index) => `{"x${index.toString(36)}":0}`),
  'fields named 33': () => jsonList(() => `${'{"33":'.repeat(100)}0${'}'.repeat(100)}`),
  errors: () => jsonList(() => '{"$error":["",""]}'),
};
