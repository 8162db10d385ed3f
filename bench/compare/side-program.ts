/**
 * Child process for one compared system. It starts the store, preloads the keys and runs the measurements that its
 * parent requests. It stops the servers and exits when the IPC channel closes.
 */
import { once } from 'node:events';
import type { Operations } from '../load/closed-loop.js';
import { KeySequence } from '../load/key-sequence.js';
import { KeySpace } from '../load/key-space.js';
import { Values } from '../load/operations.js';
import { preload } from '../load/preload.js';
import { measure } from '../measure.js';
import { DEFAULT_VALUE_BYTES } from '../plan.js';
import { openCheckout } from './checkout.js';
import { installClient } from './peer.js';
import { PEERS } from './peers.js';
import type { WorkerMessage, MeasureRequest, SideOptions } from './side.js';
import type { Store } from './store.js';

function open({ peer, checkout, nodes }: SideOptions): Promise<Store> {
  const found = PEERS.find(({ name }) => name === peer);
  return found === undefined ? openCheckout(checkout, nodes) : found.open(installClient(found));
}

function operationsOf({ calls }: Store, call: string, keys: KeySequence, values: Values): Operations {
  const { start, foundBy } = calls[call]!;
  return {
    start: () => start(keys.next(), values.next()),
    isRight: (result) => foundBy === undefined || foundBy(result)?.length === values.bytes,
  };
}

function sendToParent(answer: WorkerMessage): void {
  if (process.connected) process.send!(answer);
}

async function serve(options: SideOptions): Promise<void> {
  const left = once(process, 'disconnect');
  await using store = await open(options);
  const space = new KeySpace(options.keys, DEFAULT_VALUE_BYTES);
  const values = new Values(DEFAULT_VALUE_BYTES, options.seed);
  const put = Object.entries(store.calls).find(([name]) => name.startsWith('put'))![1];
  await preload(space, (key) => put.start(key, values.next()));
  const keys = new KeySequence(space, 'uniform', options.seed);
  const processes = [{ name: 'client', pid: process.pid }, ...store.servers];
  process.on('message', ({ call, ...plan }: MeasureRequest) => {
    measure(operationsOf(store, call, keys, values), { ...plan, processes }).then(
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
