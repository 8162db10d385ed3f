/**
 * Without its native add-on, msgpackr decodes strings longer than 64 bytes with a private TextDecoder, which drops a
 * leading byte order mark. msgpackr has no option for this.
 */
import { isNativeAccelerationEnabled } from 'msgpackr';

/** Returns whether msgpackr might drop a byte order mark from a string in this encoded value. */
export function mayLoseByteOrderMark(bytes: Uint8Array): boolean {
  if (isNativeAccelerationEnabled) return false;
  for (let at = bytes.indexOf(0xef); at >= 0; at = bytes.indexOf(0xef, at + 1))
    if (bytes[at + 1] === 0xbb && bytes[at + 2] === 0xbf) return true;
  return false;
}

/** Replaces TextDecoder's `decode` while `unpack` runs. `unpack` is synchronous, so no other code sees the change. */
export function keepingByteOrderMarks(unpack: () => unknown): unknown {
  const { prototype } = TextDecoder;
  const original = Object.getOwnPropertyDescriptor(prototype, 'decode')!;
  prototype.decode = (utf8: Uint8Array): string => Buffer.from(utf8).toString();
  try {
    return unpack();
  } finally {
    Object.defineProperty(prototype, 'decode', original);
  }
}
