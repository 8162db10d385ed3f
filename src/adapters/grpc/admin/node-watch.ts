/** Subscribes to one node's live statistics through Admin.Watch. */
import { Client, connectivityState } from '@grpc/grpc-js';
import type { FulcrumError } from '../../../core/errors.js';
import type { LiveSample } from '../../../core/live/live-sample.js';
import { fromGrpc } from '../grpc-errors.js';
import { ADMIN_SERVICE } from '../grpc-services.js';
import { PLAINTEXT_DIALER, type Dialer } from '../tls.js';
import { channelTarget } from './channel-target.js';

export interface NodeWatcher {
  onSample(sample: LiveSample): void;
  /** Called when the stream ends. `reason` is undefined if the node closed it normally or sent GOAWAY. */
  onEnd(reason: FulcrumError | undefined): void;
}

/** Returns a function that cancels the subscription and its callbacks. The open stream keeps the process alive. */
export function watchNode(address: string, watcher: NodeWatcher, dialer: Dialer = PLAINTEXT_DIALER): () => void {
  const { path, requestSerialize, responseDeserialize } = ADMIN_SERVICE['Watch']!;
  const { credentials: channel, options } = dialer(address);
  const client = new Client(channelTarget(address), channel, options);
  const deserialize = responseDeserialize as (bytes: Buffer) => LiveSample;
  const call = client.makeServerStreamRequest<object, LiveSample>(path, requestSerialize, deserialize, {});
  let isOver = false;
  const end = (shouldNotify: boolean, reason?: FulcrumError): void => {
    if (isOver) return;
    isOver = true;
    call.cancel();
    client.close();
    if (shouldNotify) watcher.onEnd(reason);
  };
  call.on('data', (sample: LiveSample) => {
    if (!isOver) watcher.onSample(sample);
    // After GOAWAY the channel leaves READY while the call continues. End the call, so that the connection can drain.
    if (client.getChannel().getConnectivityState(false) !== connectivityState.READY) end(true);
  });
  call.on('error', (error) => end(true, fromGrpc(error, address, true)));
  call.on('end', () => end(true));
  return () => end(false);
}
