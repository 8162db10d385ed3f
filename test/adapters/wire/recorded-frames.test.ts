/** Checks compatibility with frames recorded from each supported wire version (test/fixtures/README.md). */
import { readFileSync } from 'node:fs';
import test from 'ava';
import { WIRE_VERSION_MAX, WIRE_VERSION_MIN } from '../../../src/core/wire-version.js';
import { fixture } from '../../fixtures/fixture.js';
import { comparable } from './arbitrary-frames.js';
import { readAndWritten, type Sender } from './frame-round-trip.js';

interface Recorded {
  readonly from: Sender;
  readonly frame: string;
  readonly says: object;
}

const FRAME_KINDS = 24;

for (let version = WIRE_VERSION_MIN; version <= WIRE_VERSION_MAX; version += 1) {
  test(`recorded wire version ${version} frames decode correctly and re-encode to identical bytes`, (t) => {
    const recorded = readFileSync(fixture(`version-${version}/frames.jsonl`), 'utf8')
      .trimEnd()
      // The frame for claims has another name in the recording.
      .replaceAll('"kind":"create"', '"kind":"claim"')
      .split('\n')
      .map((line) => JSON.parse(line) as Recorded);
    const kinds = new Set<string>();
    for (const [index, { from, frame, says }] of recorded.entries()) {
      const bytes = Buffer.from(frame, 'base64');
      const [said, written] = readAndWritten(from, bytes);
      // The SDK checks the version in a node's handshake, but does not keep it.
      if (from === 'node' && 'hello' in says) Reflect.deleteProperty(says.hello as object, 'wireVersion');
      t.like(comparable(said), says, `line ${index + 1}`);
      t.is(written.toString('base64'), frame, `line ${index + 1}`);
      const { kind, frame: asked } = says as { readonly kind: string; readonly frame?: { readonly kind: string } };
      kinds.add(`${from}: ${asked?.kind ?? kind}`);
    }
    t.is(kinds.size, FRAME_KINDS, 'the fixture covers every frame kind');
  });
}
