import { Readable } from 'node:stream';
import { setImmediate as nextTurn } from 'node:timers/promises';
import test, { type ExecutionContext } from 'ava';
import { openSource } from '../../../src/bin/importing/formats.js';
import { Importer } from '../../../src/bin/importing/importer.js';
import { Warnings } from '../../../src/bin/importing/records.js';

/** Returns the most writes in flight during an import over a link that carries one write at a time, in virtual time. */
async function peakInFlight(t: ExecutionContext, msPerWrite: number): Promise<number> {
  let [nowMs, inFlight, peak] = [0, 0, 0];
  performance.now = () => nowMs;
  t.teardown(() => void Reflect.deleteProperty(performance, 'now'));
  const store = async (): Promise<boolean> => {
    peak = Math.max(peak, (inFlight += 1));
    await nextTurn();
    nowMs += msPerWrite;
    inFlight -= 1;
    return true;
  };
  const text = Array.from({ length: 4_000 }, (_, index) => `{"key":"k${index}","value":1}\n`).join('');
  const [options, warnings] = [{ concurrency: 1_024, prefix: '' }, new Warnings(() => undefined)];
  const source = await openSource('-', Readable.from([Buffer.from(text)]), options, warnings);
  t.like(await new Importer(source, store, options, warnings).run(), { stored: 4_000 });
  return peak;
}

test.serial('an import reaches its full concurrency on a fast link', async (t) => {
  t.is(await peakInFlight(t, 0.01), 1_024);
});

test.serial('an import keeps few writes in flight on a slow link', async (t) => {
  t.true((await peakInFlight(t, 80)) <= 64);
});
