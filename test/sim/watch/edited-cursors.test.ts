/** Without `cursorSecret`, anyone can sign a cursor. Whatever it holds, a call returns only keys of its own range. */
import test from 'ava';
import { hmacCursorSigner as signer } from '../../../src/adapters/system/cursor-signing.js';
import type { Client } from '../../../src/client/client.js';
import { Cursors } from '../../../src/client/scan/cursors.js';
import { rangeOf, type RangeOptions } from '../../../src/client/scan/scan-options.js';
import { WatchCursors } from '../../../src/client/watch/watch-cursors.js';
import { rangeFingerprint } from '../../../src/core/scan/cursor.js';
import { joinMac, macKey } from '../../../src/core/scan/mac.js';
import { fc } from '../../property-testing.js';
import { WatchedCluster } from './watched-cluster.js';

const KEYS = ['a', 'a/a', 'a/b', 'b', 'b/', 'b/a', 'b/b', 'b/c', 'b0', 'c', 'c/a', 'é'];
const bound = fc.constantFrom('', ...KEYS);
const position = fc.constantFrom('\u0000', '!', 'b/aa', '~', '\u{10ffff}', ...KEYS);
const bounds = fc.record({ prefix: fc.constantFrom('', 'a', 'b/', 'c/'), from: bound, to: bound });
const INVALID = { code: 'INVALID_ARGUMENT', message: /cursor is invalid/ };

async function filled(): Promise<[WatchedCluster, Client]> {
  const cluster = new WatchedCluster(1);
  const db = await cluster.connect();
  await cluster.settle(Promise.all(KEYS.map((key) => db.put(key, key))));
  return [cluster, db];
}

function keysAfter(after: string, { prefix = '', from = '', to = '', reverse }: RangeOptions): string[] {
  const keys = KEYS.filter((key) => key.startsWith(prefix) && key >= from && (to === '' || key < to));
  return reverse === true ? keys.filter((key) => key < after).reverse() : keys.filter((key) => key > after);
}

function signedWatchCursor(text: string): string {
  const encoded = new TextEncoder().encode(text);
  return signer.toText(joinMac(encoded, signer.mac(macKey('watch', 'sim', undefined), encoded)));
}

test.serial('pages and scans return the keys of their range that follow any position', async (t) => {
  const [cluster, db] = await filled();
  const property = fc.property(bounds, fc.boolean(), position, async (range, reverse, after) => {
    const cursor = new Cursors(signer, 'sim', undefined).make(rangeOf({ ...range, reverse }), 'QUORUM', after);
    const options = { ...range, reverse, cursor };
    const lists = Promise.all([
      db.page(options).then(({ items }) => items.map(({ key }) => key)),
      db.pageKeys(options).then(({ keys }) => [...keys]),
      Array.fromAsync(db.scan(options), ({ key }) => key),
      Array.fromAsync(db.scanKeys(options)),
    ]);
    for (const keys of await cluster.settle(lists)) t.deepEqual(keys, keysAfter(after, options));
  });
  await fc.assert(property, { numRuns: 60 });
});

test.serial('a resumed snapshot delivers the keys of its range that follow any position', async (t) => {
  const [cluster, db] = await filled();
  const property = fc.property(bounds, position, async (range, through) => {
    const cursors = new WatchCursors(signer, rangeOf(range), 'sim', undefined);
    const first = db.watch(range);
    await cluster.settle(first.begun);
    const { positions, atMs } = cursors.read(first.cursor, 0);
    const watch = db.watch({ ...range, cursor: cursors.make({ positions, through, atMs }) });
    const keys = Array.fromAsync(watch, ({ key }) => key);
    await cluster.settle(watch.caughtUp);
    await Promise.all([first.return(), watch.return()]);
    t.deepEqual(await keys, keysAfter(through, range));
  });
  await fc.assert(property, { numRuns: 30 });
});

test.serial('a signed scan cursor whose position is longer than any key is refused', (t) => {
  const [cursors, range] = [new Cursors(signer, 'sim', undefined), rangeOf({})];
  t.throws(() => cursors.read(cursors.make(range, 'ONE', 'k'.repeat(2_000)), range, undefined), INVALID);
});

test.serial('a signed watch cursor with malformed content is refused', (t) => {
  const range = rangeOf({});
  const [print, long] = [rangeFingerprint(range), 'k'.repeat(2_000)];
  const places = [null, [1, 'n1/0', 0], ['n1', {}, 0], ['n1', long, 0], ['n1', 'n1/0', -1], ['n1', 'n1/0', 0.5]];
  const contents = [
    null,
    {},
    [print, 'now', [], null],
    [print, 0, {}, null],
    ...[undefined, 7, long, '\ud800'].map((through) => [print, 0, [], through].filter((one) => one !== undefined)),
    ...places.map((place) => [print, 0, [place], null]),
  ];
  const cursors = new WatchCursors(signer, range, 'sim', undefined);
  for (const text of ['[', ...contents.map((content) => JSON.stringify(content))])
    t.throws(() => cursors.read(signedWatchCursor(text), 0), INVALID, text);
});
