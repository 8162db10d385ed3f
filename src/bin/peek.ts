/** Reads the start of a byte stream without consuming it. */
export type Chunks = AsyncIterable<Buffer>;

export interface Input {
  /** The first bytes, for detecting the format. */
  readonly head: Buffer;
  /** All bytes, including the head. */
  readonly chunks: Chunks;
}

/** The format, and the header row of a CSV file, must be evident within this many bytes. */
export const HEAD_BYTES = 64 * 1024;

/** Reads until `isEnough` accepts the bytes so far, or the stream ends. */
export async function peek(source: Chunks, isEnough: (head: Buffer) => boolean): Promise<Input> {
  const iterator = source[Symbol.asyncIterator]();
  let head = Buffer.alloc(0);
  while (!isEnough(head)) {
    const next = await iterator.next();
    if (next.done === true) break;
    head = Buffer.concat([head, next.value]);
  }
  async function* all(): AsyncGenerator<Buffer> {
    yield head;
    yield* { [Symbol.asyncIterator]: () => iterator };
  }
  return { head: head.subarray(0, HEAD_BYTES), chunks: all() };
}
