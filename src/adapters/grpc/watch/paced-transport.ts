/**
 * Limits how many change streams are being opened at once: a burst of thousands blocks the event loop until keepalives
 * fail.
 */
import type { ChangeListener, ChangeTransport } from '../../../ports/changes.js';

/**
 * Maximum watch streams being opened concurrently. The limit is per node, so that an unresponsive node does not delay
 * the others.
 */
const CONCURRENT_OPENS_MAX = 64;

interface Queue {
  readonly waiting: Set<() => void>;
  readonly opening: Set<() => void>;
}

export function limitConcurrentOpens(transport: ChangeTransport): ChangeTransport {
  const queues = new Map<string, Queue>();
  return {
    follow: (address, range, since, listener, node) => {
      const name = `${address} ${node ?? ''}`;
      const queue: Queue = queues.get(name) ?? { waiting: new Set(), opening: new Set() };
      queues.set(name, queue);
      let close = (): void => undefined;
      const open = (): void => void (close = transport.follow(address, range, since, releasing, node));
      const release = (): void => {
        // Open queued streams in a microtask, so that a caller that is cancelling many watches can cancel the queued
        // ones before they open.
        if (queue.opening.delete(open)) queueMicrotask(() => openQueuedStreams(queue));
      };
      const releasing: ChangeListener = {
        page: (page) => {
          release();
          listener.page(page);
        },
        ended: (reason, isDrained) => {
          release();
          listener.ended(reason, isDrained);
        },
      };
      queue.waiting.add(open);
      openQueuedStreams(queue);
      return () => {
        queue.waiting.delete(open);
        release();
        close();
      };
    },
  };
}

function openQueuedStreams({ waiting, opening }: Queue): void {
  for (const open of waiting) {
    if (opening.size >= CONCURRENT_OPENS_MAX) return;
    waiting.delete(open);
    opening.add(open);
    open();
  }
}
