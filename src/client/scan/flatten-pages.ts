/** Turns a sequence of pages into a generator of their items. */

/**
 * Behaves like a generator that yields each item of each page. A `yield` costs several promises, so `next` returns the
 * items of the current page directly, unless an earlier call is still queued in the generator.
 *
 * @param advance - runs each `next` that may have to wait for a page
 */
export function flattenPages<T>(
  pages: AsyncIterable<readonly T[]>,
  advance = <R>(next: () => Promise<R>): Promise<R> => next(),
): AsyncGenerator<T, void, undefined> {
  let page: readonly T[] = [];
  let at = 0;
  let queued = 0;
  const items = (async function* (): AsyncGenerator<T, void, undefined> {
    try {
      for await (page of pages) for (at = 0; at < page.length;) yield page[at++]!;
    } finally {
      page = [];
    }
  })();
  const counted = <R>(call: Promise<R>): Promise<R> => {
    queued += 1;
    return call.finally(() => (queued -= 1));
  };
  const [next, end, fail] = [items.next.bind(items), items.return.bind(items), items.throw.bind(items)];
  items.next = () =>
    queued === 0 && at < page.length ? Promise.resolve({ value: page[at++]!, done: false }) : counted(advance(next));
  items.return = (value) => counted(end(value));
  items.throw = (error: unknown) => counted(fail(error));
  return items;
}
