/** Concatenates bytes so that a run of APPEND commands takes linear time. */

/** The results after which the rest of their buffer is unused. Only the first append to a result may use it. */
const extensible = new WeakSet<Uint8Array>();

/** Returns `start` followed by `more`. The content of `start` and of every earlier result stays unchanged. */
export function appendBytes(start: Uint8Array, more: Uint8Array): Buffer {
  const length = start.length + more.length;
  const isInPlace = extensible.delete(start) && length <= start.buffer.byteLength;
  const bytes = Buffer.from(isInPlace ? start.buffer : new ArrayBuffer(Math.ceil(1.25 * length)), 0, length);
  if (!isInPlace) bytes.set(start);
  bytes.set(more, start.length);
  extensible.add(bytes);
  return bytes;
}
