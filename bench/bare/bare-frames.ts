/** Minimal wire format of the I/O-only benchmark cluster. Frames are not validated. */

/** The only gRPC method that the I/O-only benchmark nodes serve. */
export const BARE_PATH = '/fulcrum.bench.Bare/Pipe';

/** Frame types. A node forwards a client's `puts` to its peers as `copies`, and `reads` as `comparisons`. */
export const KIND = { puts: 1, copies: 2, reads: 3, comparisons: 4, done: 5, values: 6, taken: 7 } as const;

const NUMBER_AT = 1;
const HEAD_BYTES = 5;
const ITEM_HEAD_BYTES = 10;

export interface BareItem {
  readonly id: number;
  readonly key: string;
  /** The value to store. Empty in a read request. */
  readonly value: Uint8Array;
}

export function kindOf(frame: Buffer): number {
  return frame[0]!;
}

/** Returns the sequence number of a forwarded frame. */
export function numberOf(frame: Buffer): number {
  return frame.readUInt32LE(NUMBER_AT);
}

/** Rewrites a client frame's header in place so that the frame can be forwarded to a peer. */
export function rewriteHeader(frame: Buffer, kind: number, number: number): Buffer {
  frame[0] = kind;
  frame.writeUInt32LE(number, NUMBER_AT);
  return frame;
}

/** Encodes key-value items as one frame. Keys must be Latin-1 and shorter than 64 KiB. */
export function encodeItems(kind: number, items: readonly BareItem[]): Buffer {
  let length = HEAD_BYTES;
  for (const { key, value } of items) length += ITEM_HEAD_BYTES + key.length + value.length;
  const frame = Buffer.allocUnsafe(length);
  frame[0] = kind;
  frame.writeUInt32LE(0, NUMBER_AT);
  let at = HEAD_BYTES;
  for (const { id, key, value } of items) {
    frame.writeUInt32LE(id, at);
    frame.writeUInt16LE(key.length, at + 4);
    frame.writeUInt32LE(value.length, at + 6);
    at += ITEM_HEAD_BYTES;
    at += frame.write(key, at, 'latin1');
    frame.set(value, at);
    at += value.length;
  }
  return frame;
}

/** Decodes a frame's key-value items. The returned values share memory with the frame. */
export function decodeItems(frame: Buffer): BareItem[] {
  const items: BareItem[] = [];
  for (let at = HEAD_BYTES; at < frame.length;) {
    const id = frame.readUInt32LE(at);
    const keyAt = at + ITEM_HEAD_BYTES;
    const valueAt = keyAt + frame.readUInt16LE(at + 4);
    at = valueAt + frame.readUInt32LE(at + 6);
    items.push({ id, key: frame.toString('latin1', keyAt, valueAt), value: frame.subarray(valueAt, at) });
  }
  return items;
}

/** Encodes the ids of completed puts, or the sequence numbers of acknowledged frames. */
export function encodeNumbers(kind: number, numbers: readonly number[]): Buffer {
  const frame = Buffer.allocUnsafe(1 + numbers.length * 4);
  frame[0] = kind;
  for (let i = 0; i < numbers.length; i += 1) frame.writeUInt32LE(numbers[i]!, 1 + i * 4);
  return frame;
}

export function decodeNumbers(frame: Buffer): number[] {
  const numbers: number[] = [];
  for (let at = 1; at < frame.length; at += 4) numbers.push(frame.readUInt32LE(at));
  return numbers;
}
