import test from 'ava';
import { flattenPages } from '../../../src/client/scan/flatten-pages.js';
import { fc } from '../../property-testing.js';

async function* plain<T>(pages: AsyncIterable<readonly T[]>): AsyncGenerator<T, void, undefined> {
  for await (const page of pages) for (const item of page) yield item;
}

test('flattened pages behave like a plain generator, also with overlapping calls, early ends and failures', async (t) => {
  const pageLists = fc.array(fc.option(fc.array(fc.nat(), { maxLength: 4 })), { maxLength: 4 });
  const scripts = fc.array(fc.tuple(fc.nat(12), fc.boolean()), { minLength: 8 });
  const property = fc.property(pageLists, scripts, async (pages, script) => {
    const run = async (flatten: typeof plain): Promise<unknown> => {
      let pagesRead = 0;
      async function* source(): AsyncGenerator<number[]> {
        for (const page of pages) {
          pagesRead += 1;
          if (page === null) throw new Error('unreadable');
          yield page;
        }
      }
      const items = flatten(source());
      const results: Promise<unknown>[] = [];
      for (const [kind, waits] of script) {
        const call = kind === 5 ? items.return() : kind === 6 ? items.throw(new Error('stop')) : items.next();
        results.push(call.catch(String));
        if (waits) await results.at(-1);
      }
      return [await Promise.all(results), pagesRead];
    };
    t.deepEqual(await run(flattenPages), await run(plain));
  });
  await fc.assert(property, { numRuns: 200 });
});
