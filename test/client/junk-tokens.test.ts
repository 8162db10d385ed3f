/** Only a cursor or session token that a later SDK really signed leads to the advice to upgrade. */
import test from 'ava';
import { hmacCursorSigner as signer } from '../../src/adapters/system/cursor-signing.js';
import { Cursors } from '../../src/client/scan/cursors.js';
import { SessionTokens } from '../../src/client/session/session-tokens.js';
import { WatchCursors } from '../../src/client/watch/watch-cursors.js';
import { joinMac, macKey } from '../../src/core/scan/mac.js';
import { fc } from '../property-testing.js';

const RANGE = { from: 'a', to: 'b', reverse: false };
const READERS = {
  cursor: (text: string) => new Cursors(signer, 'shop', undefined).read(text, RANGE, undefined),
  session: (text: string) => new SessionTokens(signer, 'shop', undefined).read(text),
  watch: (text: string) => new WatchCursors(signer, RANGE, 'shop', undefined).read(text, 0),
};

const junk = fc.oneof(
  fc.constantFrom('abc', 'undefined', 'null', 'next', '20', 'page2'),
  fc.string(),
  fc.uint8Array({ maxLength: 80, size: 'max' }).map((bytes) => signer.toText(bytes)),
);

for (const [kind, read] of Object.entries(READERS))
  test(`${kind}: arbitrary text is reported as invalid`, async (t) => {
    const invalid = { code: 'INVALID_ARGUMENT', message: /^the [a-z ]+ is invalid, was modified, or belongs to/ };
    await fc.assert(fc.property(junk, (text) => void t.throws(() => read(text), invalid)));
  });

for (const kind of ['cursor', 'session'] as const)
  test(`${kind}: a later version with a valid MAC leads to the advice to upgrade`, (t) => {
    const encoded = new Uint8Array(12).fill(2);
    const text = signer.toText(joinMac(encoded, signer.mac(macKey(kind, 'shop', undefined), encoded)));
    t.throws(() => READERS[kind](text), { message: /later version of the SDK.*upgrade this SDK/ });
  });
