/** Checks compatibility with frames recorded from an earlier release (test/fixtures/README.md). */
import { readFileSync } from 'node:fs';
import test from 'ava';
import { fixture } from '../../fixtures/fixture.js';
import { comparable } from './arbitrary-frames.js';
import { readAndWritten, type Sender } from './frame-round-trip.js';

interface Recorded {
  readonly from: Sender;
  readonly frame: string;
  readonly says: object;
}

/** Recordings from version 12 on also have the `create` frame, and from version 14 on the load report. */
const kindsIn = (version: number): number => 22 + Number(version >= 12) + Number(version >= 14);

/** Field and kind names in the recordings, with their names in the source. Frames encode both by position. */
const CURRENT_NAMES = new Map([
  ['"edition":', '"software":'],
  ['"precedent":', '"skewEvidence":'],
  ['"stand":', '"policyState":'],
  ['"name":', '"idempotencyKey":'],
  ['"weak":', '"lww":'],
  ['"form":"latency"', '"form":"lww"'],
  ['"kind":"said"', '"kind":"positioned"'],
  ['"kind":"follow"', '"kind":"ownerWrite"'],
]);

function withCurrentNames(line: string): string {
  return [...CURRENT_NAMES].reduce((text, [recorded, current]) => text.replaceAll(recorded, current), line);
}

for (const version of [8, 9, 10, 11, 12, 13, 14, 15]) {
  test(`recorded wire version ${version} frames decode correctly and re-encode to identical bytes`, (t) => {
    const recorded = readFileSync(fixture(`version-${version}/frames.jsonl`), 'utf8')
      .trimEnd()
      .split('\n')
      .map((line) => JSON.parse(withCurrentNames(line)) as Recorded);
    const kinds = new Set<string>();
    for (const [index, { from, frame, says }] of recorded.entries()) {
      const bytes = Buffer.from(frame, 'base64');
      const [said, written] = readAndWritten(from, bytes, version);
      t.like(comparable(said), says, `line ${index + 1}`);
      t.is(written.toString('base64'), frame, `line ${index + 1}`);
      const { kind, frame: asked } = says as { readonly kind: string; readonly frame?: { readonly kind: string } };
      kinds.add(`${from}: ${asked?.kind ?? kind}`);
    }
    t.is(kinds.size, kindsIn(version), 'the fixture covers every frame kind');
  });
}
