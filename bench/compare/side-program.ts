/**
 * Child process for one compared system. It starts the store, preloads the keys and runs the measurements that its
 * parent requests. It stops the servers and exits when the IPC channel closes.
 */
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { measure, measureCount, measureOpenLoop } from '../measure.js';
import { openCheckout } from './checkout.js';
import { ETCD_GO, EtcdGo } from './etcd-go.js';
import { installClient, sideNameOf } from './peer.js';
import { PEERS } from './peers.js';
import type { LoadDriver, WorkerMessage, MeasureRequest, SideOptions } from './side.js';
import { StoreLoad } from './store-load.js';
import type { Store } from './store.js';

/** The time that a client gets to reconnect to the last restarted server. */
const RECONNECT_MS = 1_000;

function open({ peer, checkout }: SideOptions): Promise<Store> {
  const found = PEERS.find((one) => sideNameOf(one) === peer);
  return found === undefined ? openCheckout(checkout) : found.open(installClient(found));
}

function sendToParent(answer: WorkerMessage): void {
  if (process.connected) process.send!(answer);
}

async function run(options: SideOptions): Promise<void> {
  // oxlint-disable-next-line typescript/no-unsafe-class-instance-assignment -- process is an EventEmitter
  const left = once(process, 'disconnect');
  if (options.peer === ETCD_GO) {
    await using etcd = await EtcdGo.start();
    await etcd.preload(options.keys, options.seed);
    if (options.restart === true) await etcd.restart().then(() => sleep(RECONNECT_MS));
    serve(etcd);
    await left;
    return;
  }
  await using store = await open(options);
  const load = new StoreLoad(store, options.keys, options.seed);
  await load.preload();
  if (options.restart === true) await store.restart!().then(() => sleep(RECONNECT_MS));
  const processes = [{ name: 'client', pid: process.pid }, ...store.servers];
  serve({
    processes,
    measure: (request) => {
      if ('rate' in request) return measureOpenLoop(load.openLoopMix(), request, processes);
      const operations = load.operations(request.call);
      return 'count' in request
        ? measureCount(operations, request, processes)
        : measure(operations, { ...request, processes });
    },
  });
  await left;
}

function serve(driver: LoadDriver): void {
  process.on('message', (request: MeasureRequest) => {
    driver.measure(request).then(
      (measured) => sendToParent({ measured }),
      (error: unknown) => sendToParent({ failed: String(error) }),
    );
  });
  sendToParent({ processes: driver.processes });
}

// Ctrl-C also reaches this process. Ignore it, and clean up when the parent disconnects.
process.on('SIGINT', () => undefined);
try {
  await run(JSON.parse(process.argv[2]!) as SideOptions);
} catch (error) {
  sendToParent({ failed: error instanceof Error ? error.message : String(error) });
}
if (process.connected) process.disconnect?.();
// Exit even if the store's client still has requests in flight.
process.exit();
