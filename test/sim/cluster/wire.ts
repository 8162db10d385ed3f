/** The two ways to transmit simulated frames: as objects, or serialized. */
import { decodeLinkRequest, encodeRequestFrame } from '../../../src/adapters/wire/link-frames.js';
import { decodeLinkReply, encodeReplyFrame } from '../../../src/adapters/wire/link-replies.js';
import type { Wire } from './sim-network.js';

export const OBJECTS: Wire = { request: (frame) => frame, reply: (frame) => frame };

/** Round-trips frames through the production codecs, so that the checkers also catch codec bugs. */
export const CODECS: Wire = {
  request: (frame) => {
    const decoded = decodeLinkRequest(encodeRequestFrame(frame, 0));
    if (decoded.kind === 'hello') throw new Error('a data frame was wrongly decoded as a handshake message');
    return decoded.frame;
  },
  reply: (frame) => {
    const decoded = decodeLinkReply(encodeReplyFrame(frame, 0));
    if (decoded.kind === 'hello') throw new Error('a data frame was wrongly decoded as a handshake message');
    return decoded.frame;
  },
};
