/** Creates clients inside a node's process. They call the local node directly and other nodes over gRPC. */
import { GrpcPipeTransport } from '../../adapters/grpc/grpc-pipe.js';
import { lazyChangeTransport } from '../../adapters/grpc/watch/lazy-transport.js';
import { hmacCursorSigner } from '../../adapters/system/cursor-signing.js';
import { systemClock } from '../../adapters/system/system-clock.js';
import { systemRandom } from '../../adapters/system/system-random.js';
import { ServerValueCodec } from '../../adapters/wire/server-value-codec.js';
import { settingsOf } from '../../client/calls/settings.js';
import { Client } from '../../client/client.js';
import { clientAddress, type NodeTopology } from '../../core/cluster-file/topology.js';
import type { InProcessPipe, InProcessTransport } from '../../node/in-process-transport.js';
import type { Tls } from '../../ports/tls.js';

export interface InProcessClientDeps {
  readonly self: NodeTopology;
  readonly nodes: readonly NodeTopology[];
  readonly tls: Tls | undefined;
  /** Returns the node's current in-process transport, or undefined while the node is starting. */
  readonly pipes: () => InProcessTransport | undefined;
}

/** Connects an in-process client that authenticates with `token`. Rejects with the same errors as `connect`. */
export function connectInProcess(
  { self, nodes, tls, pipes }: InProcessClientDeps,
  name: string,
  token: string | undefined,
): Promise<Client> {
  const credentials = { tls, token };
  const others = new GrpcPipeTransport(credentials);
  let own: InProcessPipe | undefined;
  const given = nodes.map((node) => ({ id: node.id, address: clientAddress(node) }));
  return Client.open(
    { ...settingsOf({ name, allowStale: false }, given), localNodeId: self.id },
    {
      transport: {
        open: (address, client, events) => {
          if (address !== clientAddress(self)) return others.open(address, client, events);
          const open = pipes();
          if (open === undefined) throw new Error('the node is being started');
          return (own = open.open(name, token, events));
        },
      },
      readLocal: (key) => own?.readLocal(key),
      clock: systemClock,
      random: systemRandom,
      codec: new ServerValueCodec(),
      seal: hmacCursorSigner,
      changes: lazyChangeTransport(credentials),
    },
  );
}
