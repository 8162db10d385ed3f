/** Subscribes to one node's live statistics through Admin.Watch. */
import { status } from '@grpc/grpc-js';
import type { FulcrumError } from '../../../core/errors.js';
import type { LiveSample } from '../../../core/live/live-sample.js';
import { WIRE_VERSION_MAX } from '../../../core/wire-version.js';
import { GrpcClientSession, GrpcStatusError } from '../client-session.js';
import { fromGrpc } from '../grpc-errors.js';
import { ADMIN_SERVICE } from '../grpc-services.js';
import { PLAINTEXT_DIALER, type Dialer } from '../tls.js';

export interface NodeWatcher {
  onSample(sample: LiveSample): void;
  /** Called when the stream ends. `reason` is undefined if the node closed it normally or sent GOAWAY. */
  onEnd(reason: FulcrumError | undefined): void;
}

/** Returns a function that cancels the subscription and its callbacks. The open stream keeps the process alive. */
export function watchNode(address: string, watcher: NodeWatcher, dialer: Dialer = PLAINTEXT_DIALER): () => void {
  const { path, requestSerialize, responseDeserialize } = ADMIN_SERVICE['Watch']!;
  const session = new GrpcClientSession(address, dialer(address));
  let isOver = false;
  const end = (shouldNotify: boolean, why?: unknown): void => {
    if (isOver) return;
    isOver = true;
    session.close();
    const isNormal = why === undefined || (why instanceof GrpcStatusError && why.code === status.OK);
    if (shouldNotify) watcher.onEnd(isNormal ? undefined : fromGrpc(why, address, true));
  };
  const received = (message: Buffer): void => {
    try {
      if (!isOver) watcher.onSample(responseDeserialize(message) as LiveSample);
    } catch (error) {
      end(true, error);
    }
  };
  session.onDrain(() => end(true));
  session.open(path, WIRE_VERSION_MAX, { received, ended: (why) => end(true, why) }).writeLast(requestSerialize({}));
  return () => end(false);
}
