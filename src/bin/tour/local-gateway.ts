/** Runs the HTTP gateway in this process, so that it cannot outlive the tour. */
import type { LocalCluster } from '../../../cluster/local-cluster.js';
import { createLogger } from '../../adapters/system/logger.js';
import { memoryScale } from '../../adapters/system/machine-memory.js';
import { createMetrics } from '../../adapters/system/metrics.js';
import { systemClock } from '../../adapters/system/system-clock.js';
import { UploadBudget } from '../../core/limits/upload-budget.js';
import { startGateway } from '../../edge/gateway/gateway.js';
import { TIMEOUT_MS } from './pattern.js';

interface LocalGateway extends AsyncDisposable {
  readonly port: number;
}

export async function startLocalGateway(cluster: LocalCluster, maxAgeMs = 0): Promise<LocalGateway> {
  const gateway = await startGateway({
    client: await cluster.connect({ timeoutMs: TIMEOUT_MS, nearCache: { maxAgeMs } }),
    freshMs: maxAgeMs,
    refreshMs: 0,
    fallbackMs: 0,
    host: '127.0.0.1',
    port: 0,
    uploads: new UploadBudget(systemClock, memoryScale()),
    clock: systemClock,
    log: createLogger({ fields: {}, level: 'error' }),
    metrics: createMetrics,
  });
  return { port: gateway.port, [Symbol.asyncDispose]: () => gateway.close() };
}
