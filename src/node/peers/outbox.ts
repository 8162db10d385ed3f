/** Batches the outgoing messages of one event loop iteration into one frame per message kind and set of targets. */
import { FRAME_BYTES_MAX, FRAME_OPERATIONS_MAX, LARGE_VALUE_BYTES } from '../../core/defaults.js';
import type { PeerMessage } from '../../core/register/peer-message.js';
import type { BackgroundMessage } from '../../core/repair/repair-message.js';
import { sizeOf, type Request } from '../../core/requests/request.js';
import { PendingReplies, type ReplySink } from './pending-replies.js';

export type LinkMessage = PeerMessage | Request | BackgroundMessage;
export type FrameKind = PeerMessage['kind'] | 'forward' | 'repair';

/** An outgoing frame (a batch of messages) that has not been sent yet. */
export interface DraftFrame {
  readonly kind: FrameKind;
  readonly bulk: boolean;
  readonly messages: LinkMessage[];
  readonly calls: PendingReplies;
  bytes: number;
}

export class Outbox {
  #openDrafts = new Map<string, DraftFrame>();
  #fullDrafts: DraftFrame[] = [];
  /** The open draft that took the last message. The next message usually fits it too, which saves building a name. */
  #last: DraftFrame | undefined;

  /** Queues a message. Returns true if the outbox was empty, in which case the caller must schedule a flush. */
  add(kind: FrameKind, targets: readonly string[], message: LinkMessage, sink: ReplySink, token: number): boolean {
    const wasEmpty = this.#openDrafts.size === 0 && this.#fullDrafts.length === 0;
    const bytes = bytesOf(message);
    const bulk = bytes > LARGE_VALUE_BYTES;
    const draft = matchesDraft(this.#last, kind, bulk, targets) ? this.#last! : this.#draft(kind, bulk, targets);
    this.#last = draft;
    draft.messages.push(message);
    draft.calls.add(sink, token);
    draft.bytes += bytes;
    if (draft.messages.length >= FRAME_OPERATIONS_MAX || draft.bytes >= FRAME_BYTES_MAX) this.#close(draft, targets);
    return wasEmpty;
  }

  take(): readonly DraftFrame[] {
    if (this.#openDrafts.size + this.#fullDrafts.length === 0) return [];
    const drafts = [...this.#fullDrafts, ...this.#openDrafts.values()];
    this.#fullDrafts = [];
    this.#openDrafts = new Map();
    this.#last = undefined;
    return drafts;
  }

  #draft(kind: FrameKind, bulk: boolean, targets: readonly string[]): DraftFrame {
    const name = draftKeyOf(kind, bulk, targets);
    let draft = this.#openDrafts.get(name);
    if (draft === undefined) {
      draft = { kind, bulk, messages: [], calls: new PendingReplies(targets, 0), bytes: 0 };
      this.#openDrafts.set(name, draft);
    }
    return draft;
  }

  #close(draft: DraftFrame, targets: readonly string[]): void {
    this.#openDrafts.delete(draftKeyOf(draft.kind, draft.bulk, targets));
    this.#fullDrafts.push(draft);
    this.#last = undefined;
  }
}

function matchesDraft(
  draft: DraftFrame | undefined,
  kind: FrameKind,
  bulk: boolean,
  targets: readonly string[],
): boolean {
  if (draft?.kind !== kind || draft.bulk !== bulk || draft.calls.targets.length !== targets.length) return false;
  return targets.every((target) => draft.calls.targets.includes(target));
}

function draftKeyOf(kind: FrameKind, bulk: boolean, targets: readonly string[]): string {
  return `${bulk ? '!' : ''}${kind} ${targets.length === 1 ? targets[0]! : targets.toSorted().join(' ')}`;
}

function bytesOf(message: LinkMessage): number {
  switch (message.kind) {
    case 'accept':
      return message.key.length + message.state.size + (message.history?.bytes.length ?? 0);
    case 'hint':
    case 'settle':
      return message.key.length + message.state.size;
    case 'mutate':
      return sizeOf(message);
    default:
      return 'key' in message ? message.key.length : 0;
  }
}
