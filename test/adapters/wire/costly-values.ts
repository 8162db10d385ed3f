/** Stored values within the size limit that take an unbounded decoder many seconds or gigabytes. */
import { Packr } from 'msgpackr';

const packr = new Packr({ moreTypes: true, useBigIntExtension: true });
const pack = (value: unknown): Buffer => Buffer.from(packr.pack(value));
const after = (hex: string, value: unknown): Buffer => Buffer.concat([Buffer.from(hex, 'hex'), pack(value)]);
const rows = (name: string, count: number): Buffer => pack(new Array(count).fill({ [name]: 1 }));

export const COSTLY_PATTERN = ['\\p{RGI_Emoji}'.repeat(2_000), 'iv'];
export const COLLIDING_KEYS = Array.from({ length: 55_000 }, (_, index) => BigInt(index) << 64n);
export const TRAILING_BYTE = Buffer.concat([rows('f'.repeat(100_000), 200_000), Buffer.from('\n')]);

export const COSTLY_VALUES: readonly (readonly [name: string, stored: Buffer, refusal: RegExp])[] = [
  ['repeated names', TRAILING_BYTE.subarray(0, -1), /is longer than/],
  ['a trailing byte', TRAILING_BYTE, /extra bytes/],
  ['escaped names', rows('\x01'.repeat(10_000), 700), /is longer than/],
  ['Unicode classes', after('d47800', COSTLY_PATTERN), /Unicode classes/],
  ['colliding keys', after('d47300', COLLIDING_KEYS), /hash collisions/],
  ['nested copies of a Set', after('d47300'.repeat(400), [...new Array(100_000).keys()]), /not followed by an array/],
  ['a huge bigint as a message', after('d46500', ['Error', 1n << 2_000_000n]), /not a string/],
  ['deep nesting', Buffer.alloc(500_000, 0x91), /nested more than/],
  ['false lengths', Buffer.from('ddffffffff'.repeat(400), 'hex'), /truncated/],
];
