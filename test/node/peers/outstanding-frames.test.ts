import test from 'ava';
import { InFlightFrames } from '../../../src/node/peers/in-flight-frames.js';
import { PendingFrameAcks } from '../../../src/node/peers/pending-replies.js';

const acksOf = (...targets: string[]): PendingFrameAcks =>
  new PendingFrameAcks(targets, { onAgreed: () => undefined, onSilence: () => undefined }, 0);

test("only a peer's replies to earlier frames keep its replaced connection open", (t) => {
  const frames = new InFlightFrames();
  frames.add(1, acksOf('b', 'c'), []);
  const isAwaited = frames.outstanding('b');
  frames.add(2, acksOf('b'), []);
  t.true(isAwaited());
  frames.answered('b', { kind: 'agreed', to: 1, bulk: false, exceptions: [] });
  t.false(isAwaited());
});
