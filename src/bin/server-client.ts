import { ServerValueCodec } from '../adapters/wire/server-value-codec.js';
import { VALUE_CODEC, type CodecOption } from '../adapters/wire/value-codec.js';
import { connect, type Client, type ConnectOptions } from '../index.js';

/** Connects a client for the gateway, the Redis endpoint or the console, which decode the values of every user. */
export function connectForServer(options: ConnectOptions): Promise<Client> {
  const bounded: ConnectOptions & CodecOption = { ...options, [VALUE_CODEC]: new ServerValueCodec() };
  return connect(bounded);
}
