import type { PeerAnswer, ReplySink } from '../../src/node/peers/pending-replies.js';

export interface Heard {
  readonly token: number;
  readonly from: string;
  readonly reply: PeerAnswer;
}

/** Records the replies that it receives. */
export class RecordingSink implements ReplySink {
  readonly heard: Heard[] = [];

  onReply(token: number, from: string, reply: PeerAnswer): void {
    this.heard.push({ token, from, reply });
  }

  /** The received replies in order, each formatted as `<token> <sender> <kind>`. */
  get lines(): string[] {
    return this.heard.map(({ token, from, reply }) => `${token} ${from} ${reply.kind}`);
  }
}
