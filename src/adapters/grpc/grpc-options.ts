/** gRPC channel options for clients and servers. */
import type { ChannelOptions } from '@grpc/grpc-js';
import { FRAME_BYTES_LIMIT } from '../../core/defaults.js';

/** Extra bytes allowed in a gRPC message beyond its payload, for protobuf framing and other fields. */
const MESSAGE_SLACK_BYTES = 64 * 1024;
export const MESSAGE_BYTES_MAX = FRAME_BYTES_LIMIT + MESSAGE_SLACK_BYTES;
/**
 * Keepalive interval. Closing a connection after a missed ping is the only way to detect a host that has disappeared.
 */
export const KEEPALIVE_TIME_MS = 10_000;
const KEEPALIVE_TIMEOUT_MS = 5_000;
/**
 * The HTTP/2 flow control window. The default of 64 KiB is so small that a busy stream would keep stalling for window
 * updates.
 */
export const FLOW_CONTROL_WINDOW_BYTES = 4 * 1024 * 1024;
/** Maximum concurrent calls per connection. An SDK connection uses two. */
const STREAMS_PER_CONNECTION_MAX = 1_024;

const COMMON: ChannelOptions = {
  'grpc.max_receive_message_length': MESSAGE_BYTES_MAX,
  'grpc.max_send_message_length': MESSAGE_BYTES_MAX,
  'grpc.keepalive_time_ms': KEEPALIVE_TIME_MS,
  'grpc.keepalive_timeout_ms': KEEPALIVE_TIMEOUT_MS,
  'grpc.enable_channelz': 0,
};

export const SERVER_OPTIONS: ChannelOptions = {
  ...COMMON,
  'grpc.max_concurrent_streams': STREAMS_PER_CONNECTION_MAX,
};

export const CLIENT_OPTIONS: ChannelOptions = {
  ...COMMON,
  'grpc-node.flow_control_window': FLOW_CONTROL_WINDOW_BYTES,
  'grpc.keepalive_permit_without_calls': 1,
  /**
   * Gives each channel its own connection. Shared connections share backoff, so one failure would delay other channels.
   */
  'grpc.use_local_subchannel_pool': 1,
  /** Streams cannot be retried, and with retries enabled grpc-js would buffer a copy of sent messages. */
  'grpc.enable_retries': 0,
  'grpc.enable_http_proxy': 0,
  'grpc.service_config_disable_resolution': 1,
};
