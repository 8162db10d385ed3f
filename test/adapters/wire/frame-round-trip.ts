/** Decodes and re-encodes the frames recorded in test/fixtures, choosing the codec by who sent each frame. */
import { decodeLinkRequest, encodeLinkHello, encodeRequestFrame } from '../../../src/adapters/wire/link-frames.js';
import { decodeLinkReply, encodeReplyFrame } from '../../../src/adapters/wire/link-replies.js';
import {
  decodeClientFrame,
  decodeNodeFrame,
  encodeClientHello,
  encodeEcho,
  encodeLoadReport,
  encodeNodeHello,
  encodeReplies,
  encodeRequests,
} from '../../../src/adapters/wire/pipe-frames.js';
import { WIRE_VERSION_MAX } from '../../../src/core/wire-version.js';
import type { Reply } from '../../../src/core/requests/request.js';

export type Sender = 'client' | 'node' | 'asking node' | 'answering node';

/** Returns the decoded frame and its re-encoding. */
export function readAndWritten(from: Sender, frame: Buffer): readonly [object, Buffer] {
  switch (from) {
    case 'client': {
      const said = decodeClientFrame(frame);
      if (said.kind === 'hello') return [said, encodeClientHello(said.hello)];
      return [said, said.kind === 'echo' ? encodeEcho(said.echoes) : encodeRequests(said.requests)];
    }
    case 'node': {
      const said = decodeNodeFrame(frame);
      if (said.kind === 'echo') throw new Error('echoes are frames of clients');
      if (said.kind === 'load') return [said, encodeLoadReport(said.report, said.lastReceivedId)];
      if (said.kind === 'replies') return [said, encodeReplies(said.replies, said.clock)];
      return [said, encodeNodeHello(said.hello, WIRE_VERSION_MAX)];
    }
    case 'asking node': {
      const said = decodeLinkRequest(frame);
      return [
        said,
        said.kind === 'hello' ? encodeLinkHello(said.hello) : encodeRequestFrame(said.frame, said.position),
      ];
    }
    case 'answering node': {
      const said = decodeLinkReply(frame);
      return [said, said.kind === 'hello' ? encodeLinkHello(said.hello) : encodeReplyFrame(said.frame, said.position)];
    }
  }
}

/** Returns a node's reply as the SDK decodes it. */
export function overWire<R extends Reply>(reply: R): R {
  const frame = decodeNodeFrame(encodeReplies([{ id: 1, reply }], 0));
  if (frame.kind !== 'replies') throw new Error('expected replies');
  return frame.replies[0]!.reply as R;
}
