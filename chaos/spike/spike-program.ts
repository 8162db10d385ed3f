/** Child process for the console's spike. It takes one request, sends its progress, and exits with its parent. */
import { once } from 'node:events';
import { messageOf } from '../../src/core/errors.js';
import { connect } from '../../src/index.js';
import { offerSpike, SPIKE_DEFAULTS } from './spike-load.js';
import type { SpikeMessage, SpikeRequest } from './spike-process.js';

const send = (message: SpikeMessage): Promise<unknown> => new Promise((resolve) => process.send!(message, resolve));

process.on('disconnect', () => process.exit());
// The parent may have exited while this program was loading.
if (!process.connected) process.exit();
// oxlint-disable-next-line typescript/no-unsafe-class-instance-assignment -- process is an EventEmitter
const [{ connection, ...keys }] = (await once(process, 'message')) as [SpikeRequest];
try {
  const clients = await Promise.all(Array.from({ length: SPIKE_DEFAULTS.clients }, () => connect(connection)));
  await offerSpike(clients, { ...SPIKE_DEFAULTS, ...keys, onProgress: (progress) => void send({ progress }) });
  await send({ failure: undefined });
} catch (error) {
  await send({ failure: messageOf(error) });
}
