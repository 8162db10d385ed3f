/**
 * Child process for one compared system. It starts the store, preloads the keys and runs the measurements that its
 * parent requests. It stops the servers and exits when the IPC channel closes.
 */
import { once } from 'node:events';
import { measure } from '../measure.js';
import { openCheckout } from './checkout.js';
import { installClient, sideNameOf } from './peer.js';
import { PEERS } from './peers.js';
import type { WorkerMessage, MeasureRequest, SideOptions } from './side.js';
import { StoreLoad } from './store-load.js';
import type { Store } from './store.js';

function open({ peer, checkout, nodes, zones }: SideOptions): Promise<Store> {
  const found = PEERS.find((one) => sideNameOf(one) === peer);
  return found === undefined ? openCheckout(checkout, nodes, zones) : found.open(installClient(found));
}

function sendToParent(answer: WorkerMessage): void {
  if (process.connected) process.send!(answer);
}

async function serve(options: SideOptions): Promise<void> {
  const left = once(process, 'disconnect');
  await using store = await open(options);
  const load = new StoreLoad(store, options.keys, options.seed);
  await load.preload();
  const processes = [{ name: 'client', pid: process.pid }, ...store.servers];
  process.on('message', ({ call, ...plan }: MeasureRequest) => {
    measure(load.operations(call), { ...plan, processes }).then(
      (measured) => sendToParent({ measured }),
      (error: unknown) => sendToParent({ failed: String(error) }),
    );
  });
  sendToParent({ processes });
  await left;
}

// Ctrl-C also reaches this process. Ignore it, and clean up when the parent disconnects.
process.on('SIGINT', () => undefined);
try {
  await serve(JSON.parse(process.argv[2]!) as SideOptions);
} catch (error) {
  sendToParent({ failed: error instanceof Error ? error.message : String(error) });
}
if (process.connected) process.disconnect();
// Exit even if the store's client still has requests in flight.
process.exit();
