/**
 * Connects an SDK client through its own proxies. Nodes advertise one address to all clients, so the address is replaced
 * in the transports, where it covers seed nodes, discovered nodes and watches alike.
 */
import { checkedTls } from '../src/adapters/cluster-file/tls-files.js';
import { GrpcPipeTransport } from '../src/adapters/grpc/grpc-pipe.js';
import { lazyChangeTransport } from '../src/adapters/grpc/watch/lazy-transport.js';
import { hmacCursorSeal } from '../src/adapters/system/cursor-signing.js';
import { warnOnce } from '../src/adapters/system/process-warnings.js';
import { systemClock } from '../src/adapters/system/system-clock.js';
import { systemRandom } from '../src/adapters/system/system-random.js';
import { MsgpackValueCodec } from '../src/adapters/wire/value-codec.js';
import { snapshot } from '../src/client/calls/copy-arguments.js';
import { CLIENT, type ClientOptions } from '../src/client/calls/options.js';
import { refuse, settingsOf } from '../src/client/calls/settings.js';
import { Client } from '../src/client/client.js';
import { waitForReady } from '../src/client/wait-for-ready.js';
import { checkOptions, type OptionNames } from '../src/core/option-names.js';
import type { ConnectOptions } from '../src/index.js';

type RoutedOptions = Omit<ConnectOptions, 'url' | 'cluster'>;

const ROUTED: OptionNames<RoutedOptions> = { ...CLIENT, nodes: true, tls: true, token: true, waitForReadyMs: true };

/** Like `connect`, but opens each connection to `route(address)`. */
export async function connectRouted(options: RoutedOptions, route: (address: string) => string): Promise<Client> {
  checkOptions('connect', options, ROUTED);
  const { nodes, tls, token, waitForReadyMs = 0, ...rest } = snapshot(options);
  if (!Array.isArray(nodes)) refuse('nodes must be an array of addresses, host:port each');
  const seeds = nodes.map((address) => ({ address: String(address).trim() }));
  const credentials = { tls: tls && checkedTls(tls), token };
  const open = (clientOptions: ClientOptions): Promise<Client> => {
    const pipes = new GrpcPipeTransport(credentials);
    const changes = lazyChangeTransport(credentials);
    return Client.open(settingsOf(clientOptions, seeds), {
      clock: systemClock,
      random: systemRandom,
      codec: new MsgpackValueCodec(),
      seal: hmacCursorSeal,
      warn: warnOnce,
      transport: { open: (address, ...args) => pipes.open(route(address), ...args) },
      changes: { follow: (address, ...args) => changes.follow(route(address), ...args) },
    });
  };
  await waitForReady(() => open({ ...rest, onCall: undefined }), waitForReadyMs, systemClock);
  return open(rest);
}
