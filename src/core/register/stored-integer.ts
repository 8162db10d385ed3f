/** Reads and writes the stored forms of an integer. Replicas must compute identical bytes, so the output is fixed. */

export interface StoredValue {
  readonly value: Uint8Array;
  readonly encoding: 'bytes' | 'msgpack';
}

/** The type that the SDK reads. A `string` or `bytes` holds decimal digits, as the CLI and Redis clients write them. */
type IntegerFormat = 'number' | 'bigint' | 'string' | 'bytes';

interface StoredInteger {
  /** Rounded if it is not a safe integer. */
  readonly integer: number;
  readonly format: IntegerFormat;
}

// MessagePack type tags.
const FIXSTR = 0xa0;
const FLOAT64 = 0xcb;
const INT32 = 0xd2;
const INT64 = 0xd3;
const UINT64 = 0xcf;
const NEGATIVE_FIXINT = 0xe0;
/** msgpackr uses the positive fixints from here on as record ids. */
const FIXINT_END = 0x40;
const FIXSTR_LENGTH_MAX = 31;

const scratch = new Uint8Array(9);
const view = new DataView(scratch.buffer);

/** The payload length and the reader of each MessagePack number type. */
const NUMBER_TYPES = new Map<number, readonly [length: number, read: () => number]>([
  [0xca, [4, () => view.getFloat32(1)]],
  [FLOAT64, [8, () => view.getFloat64(1)]],
  [0xcc, [1, () => view.getUint8(1)]],
  [0xcd, [2, () => view.getUint16(1)]],
  [0xce, [4, () => view.getUint32(1)]],
  [UINT64, [8, () => Number(view.getBigUint64(1))]],
  [0xd0, [1, () => view.getInt8(1)]],
  [0xd1, [2, () => view.getInt16(1)]],
  [INT32, [4, () => view.getInt32(1)]],
  [INT64, [8, () => Number(view.getBigInt64(1))]],
]);

/** Returns undefined if the value is not an integer. */
export function decodeInteger({ value, encoding }: StoredValue): StoredInteger | undefined {
  if (value.length === 0 || value.length > FIXSTR_LENGTH_MAX) return undefined;
  if (encoding === 'bytes') return parseDigits(value, 'bytes');
  const tag = value[0]!;
  const length = value.length - 1;
  if (tag === FIXSTR + length) return parseDigits(value.subarray(1), 'string');
  if (length === 0 && tag < 0x80) return { integer: tag, format: 'number' };
  if (length === 0 && tag >= NEGATIVE_FIXINT) return { integer: tag - 0x100, format: 'number' };
  const type = NUMBER_TYPES.get(tag);
  if (type?.[0] !== length) return undefined;
  scratch.set(value);
  const integer = type[1]();
  if (!Number.isInteger(integer)) return undefined;
  return { integer, format: tag === INT64 || tag === UINT64 ? 'bigint' : 'number' };
}

function parseDigits(bytes: Uint8Array, format: IntegerFormat): StoredInteger | undefined {
  const text = String.fromCharCode(...bytes);
  return /^(?:0|-?[1-9]\d*)$/.test(text) ? { integer: Number(text), format } : undefined;
}

export function encodeInteger(integer: number, format: IntegerFormat): StoredValue {
  if (format === 'number' || format === 'bigint') return { value: packNumber(integer, format), encoding: 'msgpack' };
  const digits = Uint8Array.from(String(integer), (digit) => digit.charCodeAt(0));
  if (format === 'bytes') return { value: digits, encoding: 'bytes' };
  return { value: Uint8Array.of(FIXSTR + digits.length, ...digits), encoding: 'msgpack' };
}

/** A number beyond 32 bits becomes a float, because the SDK reads a 64-bit integer as a bigint. */
function packNumber(integer: number, format: 'number' | 'bigint'): Uint8Array {
  if (format === 'number' && integer >= 0 && integer < FIXINT_END) return Uint8Array.of(integer);
  const tag = format === 'bigint' ? INT64 : (integer | 0) === integer ? INT32 : FLOAT64;
  scratch[0] = tag;
  if (tag === INT64) view.setBigInt64(1, BigInt(integer));
  else if (tag === INT32) view.setInt32(1, integer);
  else view.setFloat64(1, integer);
  return scratch.slice(0, tag === INT32 ? 5 : 9);
}
