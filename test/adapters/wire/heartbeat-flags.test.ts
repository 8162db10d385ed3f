import test from 'ava';
import { decodeLinkRequest, encodeRequestFrame } from '../../../src/adapters/wire/link-frames.js';
import { decodeLinkReply, encodeReplyFrame } from '../../../src/adapters/wire/link-replies.js';

const HEARTBEAT = { kind: 'heartbeat', sentMs: 1 } as const;
const REPLY = { ...HEARTBEAT, clock: 2, users: 3 };

test('a heartbeat carries its flags', (t) => {
  for (const flags of [{}, { isStopping: true }, { isFull: true }, { isStopping: true, isFull: true }] as const) {
    const frame = { ...HEARTBEAT, ...flags };
    t.deepEqual(decodeLinkRequest(encodeRequestFrame(frame, 7)), { kind: 'positioned', position: 7, frame });
  }
});

test("a heartbeat reply carries the responder's view", (t) => {
  for (let bits = 0; bits < 8; bits += 1) {
    const view = { votes: bits >= 4, reachesCaller: bits % 4 >= 2, hasReleasedCaller: bits % 2 === 1 };
    const frame = { ...REPLY, view };
    t.deepEqual(decodeLinkReply(encodeReplyFrame(frame, 7)), { kind: 'positioned', position: 7, frame });
  }
});

test('heartbeats carry a vote and a load', (t) => {
  const request = { ...HEARTBEAT, suspect: { node: 'n2', cause: 'disk' } } as const;
  t.like(decodeLinkRequest(encodeRequestFrame(request, 7)), { frame: request });
  const viewed = { ...REPLY, view: { votes: true, reachesCaller: true, hasReleasedCaller: false } };
  const reply = { ...viewed, load: { lagMs: 1.5, syncMs: 2, utilization: 0.25, callsPerSecond: 5 } };
  t.like(decodeLinkReply(encodeReplyFrame(reply, 7)), { frame: reply });
});
