/** Runs a spike in a child process, so that the caller's event loop stays free. */
import { fork } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import type { ConnectOptions } from '../../src/index.js';
import type { SpikeLoadOptions, SpikeProgress } from './spike-load.js';

const PROGRAM = fileURLToPath(new URL('./spike-program.js', import.meta.url));
/** Ends a process that hangs. A spike takes under a minute, unless calls time out. */
const TIMEOUT_MS = 120_000;

export interface SpikeRequest extends Pick<SpikeLoadOptions, 'keyPrefix' | 'ttlMs'> {
  /** Sent as a message, so that a token does not appear in the list of processes. It cannot hold functions. */
  readonly connection: ConnectOptions;
}

/** The last message has `failure`, which is undefined after a success. */
export type SpikeMessage = { readonly progress: SpikeProgress } | { readonly failure: string | undefined };

/** Resolves when the spike has ended. Rejects if it fails, or if `signal` stops it. */
export function runSpikeProcess(
  request: SpikeRequest,
  onProgress: SpikeLoadOptions['onProgress'],
  signal: AbortSignal,
): Promise<void> {
  const child = fork(PROGRAM, { execArgv: [], serialization: 'advanced', signal, timeout: TIMEOUT_MS });
  return new Promise<void>((resolve, reject) => {
    child.on('error', reject);
    child.on('exit', (code, killedBy) => reject(new Error(`The load generator ended early (${killedBy ?? code}).`)));
    child.on('message', (message: SpikeMessage) => {
      if ('progress' in message) onProgress(message.progress);
      else if (message.failure === undefined) resolve();
      else reject(new Error(message.failure));
    });
    child.send(request);
  }).finally(() => child.kill());
}
