import test from 'ava';
import { decodeLinkRequest, encodeRequestFrame } from '../../../src/adapters/wire/link-frames.js';
import { decodeLinkReply, encodeReplyFrame } from '../../../src/adapters/wire/link-replies.js';

const HEARTBEAT = { kind: 'heartbeat', sentMs: 1 } as const;
const REPLY = { ...HEARTBEAT, clock: 2, users: 3 };

test('a heartbeat carries its flags from wire version 13, and is unchanged before', (t) => {
  for (const flags of [{}, { isStopping: true }, { isFull: true }, { isStopping: true, isFull: true }] as const) {
    const frame = { ...HEARTBEAT, ...flags };
    t.deepEqual(decodeLinkRequest(encodeRequestFrame(frame, 7, 13)), { kind: 'positioned', position: 7, frame });
    t.deepEqual(encodeRequestFrame(frame, 7, 12), encodeRequestFrame(HEARTBEAT, 7));
  }
});

test("a heartbeat reply carries the responder's view from wire version 13, and is unchanged before", (t) => {
  for (let bits = 0; bits < 8; bits += 1) {
    const view = { votes: bits >= 4, reachesCaller: bits % 4 >= 2, hasReleasedCaller: bits % 2 === 1 };
    const frame = { ...REPLY, view };
    t.deepEqual(decodeLinkReply(encodeReplyFrame(frame, 7, 13)), { kind: 'positioned', position: 7, frame });
    t.deepEqual(encodeReplyFrame(frame, 7, 12), encodeReplyFrame(REPLY, 7));
  }
});

test('heartbeats carry a vote and a load from wire version 15, and are unchanged before', (t) => {
  const request = { ...HEARTBEAT, suspect: { node: 'n2', cause: 'disk' } } as const;
  t.like(decodeLinkRequest(encodeRequestFrame(request, 7, 15)), { frame: request });
  t.deepEqual(encodeRequestFrame(request, 7, 14), encodeRequestFrame(HEARTBEAT, 7));
  const viewed = { ...REPLY, view: { votes: true, reachesCaller: true, hasReleasedCaller: false } };
  const reply = { ...viewed, load: { lagMs: 1.5, syncMs: 2, utilization: 0.25, callsPerSecond: 5 } };
  t.like(decodeLinkReply(encodeReplyFrame(reply, 7, 15)), { frame: reply });
  t.deepEqual(encodeReplyFrame(reply, 7, 14), encodeReplyFrame(viewed, 7, 14));
});
