/**
 * A restored cluster has a new name but often the same `cursorSecret`. It lacks recent writes, so old tokens must fail.
 */
import test from 'ava';
import { hmacCursorSigner } from '../../src/adapters/system/cursor-signing.js';
import { Cursors } from '../../src/client/scan/cursors.js';
import { rangeOf } from '../../src/client/scan/scan-options.js';
import { SessionTokens } from '../../src/client/session/session-tokens.js';
import { WatchCursors } from '../../src/client/watch/watch-cursors.js';

const RANGE = rangeOf({});
const REFUSED = { code: 'INVALID_ARGUMENT', message: /cluster/ };

for (const secret of [undefined, 'hush']) {
  const how = secret === undefined ? 'without a secret' : 'with the same secret';

  test(`a scan cursor is valid only in its own cluster, ${how}`, (t) => {
    const of = (cluster: string): Cursors => new Cursors(hmacCursorSigner, cluster, secret);
    const cursor = of('shop').make(RANGE, 'QUORUM', 'k');
    t.is(of('shop').read(cursor, RANGE, undefined).position, 'k');
    t.throws(() => of('restored').read(cursor, RANGE, undefined), REFUSED);
  });

  test(`a watch cursor is valid only in its own cluster, ${how}`, (t) => {
    const of = (cluster: string): WatchCursors => new WatchCursors(hmacCursorSigner, RANGE, cluster, secret);
    const cursor = of('shop').make({ positions: new Map(), through: 'k', atMs: 0 });
    t.is(of('shop').read(cursor, 0).through, 'k');
    t.throws(() => of('restored').read(cursor, 0), REFUSED);
  });

  test(`a session token is valid only in its own cluster, ${how}`, (t) => {
    const of = (cluster: string): SessionTokens => new SessionTokens(hmacCursorSigner, cluster, secret);
    const token = of('shop').make(new Map());
    t.is(of('shop').read(token).size, 0);
    t.throws(() => of('restored').read(token), REFUSED);
  });
}
