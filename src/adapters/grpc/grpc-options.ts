/** gRPC connection settings for clients and servers. */
import type { ChannelOptions } from '@grpc/grpc-js';
import { FRAME_BYTES_LIMIT } from '../../core/defaults.js';

/** Extra bytes allowed in a gRPC message beyond its payload, for protobuf framing and other fields. */
const MESSAGE_SLACK_BYTES = 64 * 1024;
export const MESSAGE_BYTES_MAX = FRAME_BYTES_LIMIT + MESSAGE_SLACK_BYTES;
export const CLIENT_KEEPALIVE = { intervalMs: 10_000, timeoutMs: 10_000 };
export const SERVER_KEEPALIVE = { intervalMs: 10_000, timeoutMs: 5_000 };
/**
 * The HTTP/2 flow control window. The default of 64 KiB is so small that a busy stream would keep stalling for window
 * updates.
 */
export const FLOW_CONTROL_WINDOW_BYTES = 4 * 1024 * 1024;
/** Maximum concurrent calls per connection. An SDK connection uses two. */
const STREAMS_PER_CONNECTION_MAX = 1_024;

export const SERVER_OPTIONS: ChannelOptions = {
  'grpc.max_receive_message_length': MESSAGE_BYTES_MAX,
  'grpc.max_send_message_length': MESSAGE_BYTES_MAX,
  'grpc.enable_channelz': 0,
  'grpc.max_concurrent_streams': STREAMS_PER_CONNECTION_MAX,
};
