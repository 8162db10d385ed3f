import { ServerValueCodec } from '../adapters/wire/server-value-codec.js';
import { VALUE_CODEC, type CodecOption } from '../adapters/wire/value-codec.js';
import { connect, type Client, type ConnectOptions } from '../index.js';

/**
 * Connects an SDK client for the gateway, the Redis endpoint or the console. These servers decode every user's values,
 * so the client uses a codec with resource limits. Their users cannot set `allowStale`, so errors must not offer it.
 */
export function connectForServer(options: ConnectOptions): Promise<Client> {
  const bounded: ConnectOptions & CodecOption = {
    allowStale: false,
    ...options,
    // The server's own credentials have been checked, and it sends its users' tokens only after the nodes have answered.
    allowPlaintext: true,
    [VALUE_CODEC]: new ServerValueCodec(),
  };
  return connect(bounded);
}
